// The test driver for sarama, which implements the commands produce, member and transact of ../README.md.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
)

func must[T any](value T, err error) T {
	succeed(err)
	return value
}

func succeed(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// Sarama leaves the SCRAM messages to another library. Its own examples use this one.
type scramClient struct {
	*scram.ClientConversation
	hash scram.HashGeneratorFcn
}

func (s *scramClient) Begin(user, password, authorizationID string) error {
	s.ClientConversation = must(s.hash.NewClient(user, password, authorizationID)).NewConversation()
	return nil
}

type fixedToken string

func (token fixedToken) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: string(token)}, nil
}

func newConfig() *sarama.Config {
	config := sarama.NewConfig()
	network := &config.Net
	if path := os.Getenv("DRIVER_CA"); path != "" {
		network.TLS.Enable, network.TLS.Config = true, &tls.Config{RootCAs: x509.NewCertPool()}
		network.TLS.Config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(path)))
	}
	if path := os.Getenv("DRIVER_KEY_AND_CERTIFICATE"); path != "" {
		network.TLS.Config.Certificates = []tls.Certificate{must(tls.LoadX509KeyPair(path, path))}
	}
	if mechanism := os.Getenv("DRIVER_MECHANISM"); mechanism != "" {
		network.SASL.Enable, network.SASL.Mechanism = true, sarama.SASLMechanism(mechanism)
		network.SASL.User, network.SASL.Password = os.Getenv("DRIVER_USER"), os.Getenv("DRIVER_PASSWORD")
		hash := map[string]scram.HashGeneratorFcn{"SCRAM-SHA-256": scram.SHA256, "SCRAM-SHA-512": scram.SHA512}[mechanism]
		network.SASL.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &scramClient{hash: hash} }
		network.SASL.TokenProvider = fixedToken(os.Getenv("DRIVER_TOKEN"))
		network.SASL.GSSAPI = sarama.GSSAPIConfig{AuthType: sarama.KRB5_KEYTAB_AUTH, KeyTabPath: os.Getenv("DRIVER_KEYTAB"),
			KerberosConfigPath: os.Getenv("KRB5_CONFIG"), ServiceName: "kafka", Username: network.SASL.User, Realm: "DOHLE.TEST"}
	}
	return config
}

func produce(brokers []string, topic, codec string, from, to int) {
	config := newConfig()
	succeed(config.Producer.Compression.UnmarshalText([]byte(codec)))
	config.Producer.RequiredAcks, config.Producer.Idempotent, config.Net.MaxOpenRequests = sarama.WaitForAll, true, 1
	config.Producer.Return.Successes = true
	producer := must(sarama.NewSyncProducer(brokers, config))
	for i := from; i < to; i++ {
		key, value := fmt.Sprintf("k%d", i%10), fmt.Sprintf("v-%d-%s", i, strings.Repeat("x", i%50))
		partition, offset, err := producer.SendMessage(
			&sarama.ProducerMessage{Topic: topic, Key: sarama.StringEncoder(key), Value: sarama.StringEncoder(value)})
		succeed(err)
		fmt.Println("sent", partition, offset, key)
	}
	succeed(producer.Close())
}

type printer struct{ topic string }

func (p printer) Setup(session sarama.ConsumerGroupSession) error {
	fmt.Println("assigned", strings.ReplaceAll(strings.Trim(fmt.Sprint(session.Claims()[p.topic]), "[]"), " ", ","))
	return nil
}

func (printer) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (printer) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		fmt.Printf("record %d %d %s %s\n", message.Partition, message.Offset, message.Key, message.Value)
		session.MarkMessage(message, "")
	}
	return nil
}

func member(brokers []string, topic, name string) {
	config := newConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	if os.Getenv("DRIVER_ISOLATION_LEVEL") == "read_committed" {
		config.Consumer.IsolationLevel = sarama.ReadCommitted
	}
	group := must(sarama.NewConsumerGroup(brokers, name, config))
	running, stop := context.WithCancel(context.Background())
	go func() {
		defer stop()
		must(io.Copy(io.Discard, os.Stdin))
	}()
	for running.Err() == nil {
		succeed(group.Consume(running, []string{topic}, printer{topic}))
	}
	succeed(group.Close())
}

func transact(brokers []string, source, group, id string, timeout time.Duration) {
	config := newConfig()
	config.Producer.RequiredAcks, config.Producer.Idempotent, config.Net.MaxOpenRequests = sarama.WaitForAll, true, 1
	config.Producer.Return.Successes, config.Producer.Partitioner = true, sarama.NewManualPartitioner
	config.Producer.Transaction.ID, config.Producer.Transaction.Timeout = id, timeout
	producer := must(sarama.NewSyncProducer(brokers, config))
	fmt.Println("ok")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var err error
		switch words := strings.Fields(lines.Text()); words[0] {
		case "begin":
			err = producer.BeginTxn()
		case "send":
			_, _, err = producer.SendMessage(&sarama.ProducerMessage{Topic: words[1], Partition: int32(must(strconv.Atoi(words[2]))),
				Key: sarama.StringEncoder("k"), Value: sarama.StringEncoder(words[3])})
		case "offset":
			offsets := []*sarama.PartitionOffsetMetadata{{Offset: int64(must(strconv.Atoi(words[1]))), LeaderEpoch: -1}}
			err = producer.AddOffsetsToTxn(map[string][]*sarama.PartitionOffsetMetadata{source: offsets}, group)
		case "commit":
			err = producer.CommitTxn()
		case "abort":
			err = producer.AbortTxn()
		}
		if err != nil {
			fmt.Printf("error %q\n", err)
		} else {
			fmt.Println("ok")
		}
	}
}

func main() {
	brokers, words := strings.Split(os.Getenv("BOOTSTRAP"), ","), os.Args[1:]
	switch words[0] {
	case "produce":
		produce(brokers, words[1], words[2], must(strconv.Atoi(words[3])), must(strconv.Atoi(words[4])))
	case "member":
		member(brokers, words[1], words[2])
	case "transact":
		transact(brokers, words[1], words[2], words[3], time.Duration(must(strconv.Atoi(words[4])))*time.Millisecond)
	default:
		log.Fatalf("unknown command %s", words[0])
	}
}
