package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Implements the command keyed of ../README.md. The producers of franz-go are idempotent by default.
func keyed() {
	producers, members := map[string]*kgo.Client{}, map[string]context.CancelFunc{}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		switch words := strings.Fields(lines.Text()); words[0] {
		case "producer":
			options := []kgo.Opt{kgo.DefaultProduceTopic(words[2])}
			if words[3] == "patient" {
				options = append(options, kgo.MetadataMinAge(time.Second), kgo.MetadataMaxAge(2*time.Second))
			}
			producers[words[1]] = client(options...)
		case "send":
			for _, value := range words[2:] {
				key, _, _ := strings.Cut(value, ":")
				producers[words[1]].Produce(context.Background(), kgo.KeyStringRecord(key, value), reportKeyed)
			}
		case "member":
			running, stop := context.WithCancel(context.Background())
			members[words[1]] = stop
			go keyedMember(running, words[1], words[2], words[3])
		case "leave":
			members[words[1]]()
		}
	}
}

func reportKeyed(record *kgo.Record, err error) {
	if err != nil {
		fmt.Printf("refused %s %q\n", record.Value, err)
	} else {
		fmt.Printf("acked %s %d\n", record.Value, record.Partition)
	}
}

func keyedMember(running context.Context, name, topic, group string) {
	c := client(kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic))
	for running.Err() == nil {
		fetches := c.PollFetches(running)
		if err := fetches.Err(); err != nil && running.Err() == nil {
			fmt.Printf("error %s %q\n", name, err)
		}
		fetches.EachRecord(func(record *kgo.Record) { fmt.Printf("read %s %s\n", record.Value, group) })
	}
	c.Close()
	fmt.Println("left", name)
}
