package main

import (
	"context"

	"github.com/IBM/sarama"
)

func init() { libraries["sarama"] = library{produceWithSarama, consumeWithSarama} }

func produceWithSarama(records <-chan record) error {
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true
	producer, err := sarama.NewAsyncProducer(brokers, config)
	if err != nil {
		return err
	}
	go func() {
		for {
			select {
			case sent := <-producer.Successes():
				reportSend(sent.Value.(sarama.ByteEncoder), nil)
			case failed := <-producer.Errors():
				reportSend(failed.Msg.Value.(sarama.ByteEncoder), failed.Err)
			}
		}
	}()
	for next := range records {
		key, value := sarama.ByteEncoder(next.key), sarama.ByteEncoder(next.value)
		producer.Input() <- &sarama.ProducerMessage{Topic: topic, Key: key, Value: value}
	}
	return nil
}

type saramaHandler struct{}

func (saramaHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (saramaHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (saramaHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		reportRead(message.Value)
		session.MarkMessage(message, "")
	}
	return nil
}

func consumeWithSarama(running context.Context) error {
	member, err := sarama.NewConsumerGroup(brokers, group, sarama.NewConfig())
	if err != nil {
		return err
	}
	defer member.Close()
	for err == nil && running.Err() == nil {
		err = member.Consume(running, []string{topic}, saramaHandler{}) // It returns at each rebalance.
	}
	return err
}
