package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"
)

// Implements the command keyed of ../README.md.
func keyed(brokers []string) {
	producers, members := map[string]chan string{}, map[string]context.CancelFunc{}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		switch words := strings.Fields(lines.Text()); words[0] {
		case "producer":
			producers[words[1]] = make(chan string, 10000)
			go keyedProducer(brokers, words[2], words[3], producers[words[1]])
		case "send":
			for _, value := range words[2:] {
				producers[words[1]] <- value
			}
		case "member":
			running, stop := context.WithCancel(context.Background())
			members[words[1]] = stop
			go keyedMember(running, brokers, words[1], words[2], words[3])
		case "leave":
			members[words[1]]()
		}
	}
}

func keyedProducer(brokers []string, topic, kind string, values chan string) {
	config := newConfig()
	config.Producer.Return.Successes = true
	if kind == "idempotent" {
		config.Producer.RequiredAcks, config.Producer.Idempotent, config.Net.MaxOpenRequests = sarama.WaitForAll, true, 1
	}
	if kind == "patient" {
		config.Net.MaxOpenRequests, config.Metadata.Retry.Max, config.Metadata.Retry.Backoff = 1, 60, 500*time.Millisecond
		config.Metadata.RefreshFrequency = 2 * time.Second
	}
	producer := must(sarama.NewAsyncProducer(brokers, config))
	go func() {
		for value := range values {
			key, _, _ := strings.Cut(value, ":")
			producer.Input() <- &sarama.ProducerMessage{Topic: topic, Key: sarama.StringEncoder(key), Value: sarama.StringEncoder(value)}
		}
	}()
	for {
		select {
		case sent := <-producer.Successes():
			fmt.Println("acked", sent.Value, sent.Partition)
		case failed := <-producer.Errors():
			fmt.Printf("refused %s %q\n", failed.Msg.Value, failed.Err)
		}
	}
}

type groupPrinter string

func (groupPrinter) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (groupPrinter) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (group groupPrinter) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		fmt.Printf("read %s %s\n", message.Value, group)
		session.MarkMessage(message, "")
	}
	return nil
}

func keyedMember(running context.Context, brokers []string, name, topic, groupName string) {
	config := newConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	group := must(sarama.NewConsumerGroup(brokers, groupName, config))
	for running.Err() == nil {
		if err := group.Consume(running, []string{topic}, groupPrinter(groupName)); err != nil && running.Err() == nil {
			fmt.Printf("error %s %q\n", name, err)
			time.Sleep(time.Second)
		}
	}
	group.Close()
	fmt.Println("left", name)
}
