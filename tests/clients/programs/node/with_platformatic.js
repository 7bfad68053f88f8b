// Runs @platformatic/kafka.
const { Consumer, Producer, stringDeserializers, stringSerializers } = require('@platformatic/kafka');
const { brokers, topic, group, say, sendInput, endOfInput, run } = require('./protocol');

const connection = { clientId: 'platformatic', bootstrapBrokers: brokers };

async function produce() {
  const producer = new Producer({ ...connection, serializers: stringSerializers });
  await sendInput((batch) => producer.send({ messages: batch.map((record) => ({ topic, ...record })) }));
}

async function consume() {
  const ended = endOfInput();
  const consumer = new Consumer({ ...connection, groupId: group, deserializers: stringDeserializers });
  try {
    // The default mode ignores the offsets of the group.
    const stream = await consumer.consume({ topics: [topic], mode: 'committed' });
    ended.then(() => stream.close());
    for await (const message of stream) say('read', message.value);
  } finally {
    await consumer.close(true).catch(console.error);
  }
}

run({ produce, consume });
