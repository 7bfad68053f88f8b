// Runs KafkaJS.
const { Kafka } = require('kafkajs');
const { brokers, topic, group, say, sendInput, endOfInput, fail, run } = require('./protocol');

// Standard output is reserved for the results.
const kafka = new Kafka({ brokers, logCreator: () => ({ log }) => console.error(JSON.stringify(log)) });

async function produce() {
  const producer = kafka.producer();
  await producer.connect();
  await sendInput((messages) => producer.send({ topic, messages }));
}

async function consume() {
  const ended = endOfInput();
  const consumer = kafka.consumer({ groupId: group });
  consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || fail(payload.error));
  await consumer.connect();
  await consumer.subscribe({ topics: [topic] });
  await consumer.run({ eachMessage: async ({ message }) => { say('read', message.value); } });
  await ended;
  await consumer.disconnect();
}

run({ produce, consume });
