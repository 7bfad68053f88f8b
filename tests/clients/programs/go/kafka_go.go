package main

import (
	"context"
	"errors"

	"github.com/segmentio/kafka-go"
)

func init() { libraries["kafka-go"] = library{produceWithKafkaGo, consumeWithKafkaGo} }

func produceWithKafkaGo(records <-chan record) error {
	// The default balancer ignores the keys.
	writer := &kafka.Writer{Addr: kafka.TCP(brokers...), Topic: topic, Balancer: &kafka.Hash{}}
	for first := range records {
		// A call takes a second, so it sends all records that have arrived during the previous one.
		batch := []kafka.Message{{Key: first.key, Value: first.value}}
		for range len(records) {
			next := <-records
			batch = append(batch, kafka.Message{Key: next.key, Value: next.value})
		}
		err := writer.WriteMessages(context.Background(), batch...)
		each, partial := errors.AsType[kafka.WriteErrors](err)
		for i, message := range batch {
			if partial {
				err = each[i]
			}
			reportSend(message.Value, err)
		}
	}
	return nil
}

func consumeWithKafkaGo(running context.Context) error {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: brokers, GroupID: group, Topic: topic})
	defer reader.Close()
	for {
		// ReadMessage() would commit a record before the application has seen it.
		message, err := reader.FetchMessage(running)
		if err != nil {
			return err
		}
		reportRead(message.Value)
		if err := reader.CommitMessages(context.Background(), message); err != nil {
			return err
		}
	}
}
