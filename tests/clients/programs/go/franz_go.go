package main

import (
	"context"
	"log"

	"github.com/twmb/franz-go/pkg/kgo"
)

func init() { libraries["franz-go"] = library{produceWithFranzGo, consumeWithFranzGo} }

func produceWithFranzGo(records <-chan record) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...))
	if err != nil {
		return err
	}
	for next := range records {
		sent := &kgo.Record{Topic: topic, Key: next.key, Value: next.value}
		client.Produce(context.Background(), sent, func(_ *kgo.Record, err error) { reportSend(sent.Value, err) })
	}
	return nil
}

func consumeWithFranzGo(running context.Context) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic))
	if err != nil {
		return err
	}
	defer client.Close()
	for running.Err() == nil {
		fetches := client.PollFetches(running)
		fetches.EachError(func(_ string, _ int32, err error) { log.Print(err) })
		fetches.EachRecord(func(read *kgo.Record) { reportRead(read.Value) })
	}
	// The library's documentation asks for this commit before Close().
	return client.CommitUncommittedOffsets(context.Background())
}
