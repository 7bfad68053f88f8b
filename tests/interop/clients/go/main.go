// The test driver for franz-go. ../README.md describes its commands.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"sort"
	"strconv"
	"strings"
	"time"

	krbclient "github.com/jcmturner/gokrb5/v8/client"
	krbconfig "github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/kerberos"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func security() (options []kgo.Opt) {
	if path := os.Getenv("DRIVER_CA"); path != "" {
		authorities, err := os.ReadFile(path)
		check(err)
		config := &tls.Config{RootCAs: x509.NewCertPool()}
		config.RootCAs.AppendCertsFromPEM(authorities)
		if path := os.Getenv("DRIVER_KEY_AND_CERTIFICATE"); path != "" {
			identity, err := tls.LoadX509KeyPair(path, path)
			check(err)
			config.Certificates = []tls.Certificate{identity}
		}
		options = append(options, kgo.DialTLSConfig(config))
	}
	user, password := os.Getenv("DRIVER_USER"), os.Getenv("DRIVER_PASSWORD")
	switch os.Getenv("DRIVER_MECHANISM") {
	case "PLAIN":
		options = append(options, kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism()))
	case "SCRAM-SHA-256":
		options = append(options, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha256Mechanism()))
	case "SCRAM-SHA-512":
		options = append(options, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()))
	case "OAUTHBEARER":
		options = append(options, kgo.SASL(oauth.Auth{Token: os.Getenv("DRIVER_TOKEN")}.AsMechanism()))
	case "GSSAPI":
		config, err := krbconfig.Load(os.Getenv("KRB5_CONFIG"))
		check(err)
		keys, err := keytab.Load(os.Getenv("DRIVER_KEYTAB"))
		check(err)
		login := krbclient.NewWithKeytab(user, config.LibDefaults.DefaultRealm, keys, config)
		options = append(options, kgo.SASL(kerberos.Auth{Client: login, Service: "kafka", PersistAfterAuth: true}.AsMechanism()))
	}
	return options
}

func withConnection(options ...kgo.Opt) []kgo.Opt {
	if os.Getenv("DRIVER_ISOLATION_LEVEL") == "read_committed" {
		options = append(options, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	return append(append(options, security()...), kgo.SeedBrokers(strings.Split(os.Getenv("BOOTSTRAP"), ",")...))
}

func number(s string) int {
	n, err := strconv.Atoi(s)
	check(err)
	return n
}

func client(options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(withConnection(options...)...)
	check(err)
	return c
}

func produce(topic, codec string, from, to int) {
	codecs := map[string]kgo.CompressionCodec{"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(),
		"snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression()}
	c := client(kgo.ProducerBatchCompression(codecs[codec]), kgo.AllowAutoTopicCreation(), kgo.ProducerLinger(5*time.Millisecond),
		kgo.UnknownTopicRetries(20))
	defer c.Close()
	var records []*kgo.Record
	for i := from; i < to; i++ {
		records = append(records, &kgo.Record{Topic: topic, Key: []byte(fmt.Sprintf("k%d", i%10)),
			Value: []byte(fmt.Sprintf("v-%d-%s", i, strings.Repeat("x", i%50)))})
	}
	check(c.ProduceSync(context.Background(), records...).FirstErr())
	for _, r := range records {
		fmt.Printf("sent %d %d %s\n", r.Partition, r.Offset, r.Key)
	}
}

func member(topic, group string) {
	tell := func(_ context.Context, _ *kgo.Client, added map[string][]int32) {
		partitions := append([]int32{}, added[topic]...)
		sort.Slice(partitions, func(i, j int) bool { return partitions[i] < partitions[j] })
		words := make([]string, len(partitions))
		for i, p := range partitions {
			words[i] = strconv.Itoa(int(p))
		}
		fmt.Println("assigned " + strings.Join(words, ","))
	}
	c := client(kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(), kgo.OnPartitionsAssigned(tell),
		kgo.Balancers(kgo.RangeBalancer()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.SessionTimeout(6*time.Second),
		kgo.HeartbeatInterval(200*time.Millisecond), kgo.MetadataMaxAge(2*time.Second), kgo.MetadataMinAge(200*time.Millisecond))
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	for ctx.Err() == nil {
		fetches := c.PollFetches(ctx)
		fetches.EachRecord(func(r *kgo.Record) {
			fmt.Printf("record %d %d %s %s\n", r.Partition, r.Offset, r.Key, r.Value)
		})
		if !fetches.Empty() {
			c.CommitUncommittedOffsets(context.Background())
		}
	}
	c.LeaveGroup()
	c.Close()
}

// A session of franz-go commits the offsets of the records that it has polled, and only if the transaction commits.
func transact(source, group, id string, timeout time.Duration) {
	ctx := context.Background()
	session, err := kgo.NewGroupTransactSession(withConnection(kgo.TransactionalID(id), kgo.TransactionTimeout(timeout),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ConsumerGroup(group), kgo.ConsumeTopics(source))...)
	check(err)
	_, _, err = session.Client().ProducerID(ctx)
	check(err)
	step := func(words []string) error {
		switch words[0] {
		case "begin":
			return session.Begin()
		case "send":
			record := &kgo.Record{Topic: words[1], Partition: int32(number(words[2])), Key: []byte("k"), Value: []byte(words[3])}
			return session.ProduceSync(ctx, record).FirstErr()
		case "offset":
			for {
				fetches := session.PollRecords(ctx, 1)
				records := fetches.Records()
				if fetches.Err() != nil || (len(records) > 0 && records[0].Offset+1 == int64(number(words[1]))) {
					return fetches.Err()
				}
			}
		}
		committed, err := session.End(ctx, words[0] == "commit")
		if err == nil && words[0] == "commit" && !committed {
			return errors.New("the session aborted the transaction")
		}
		return err
	}
	fmt.Println("ok")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if err := step(strings.Fields(lines.Text())); err != nil {
			fmt.Printf("error %q\n", err)
		} else {
			fmt.Println("ok")
		}
	}
}

func main() {
	arguments := os.Args[1:]
	admin := func() *kadm.Client { return kadm.NewClient(client()) }
	switch arguments[0] {
	case "create":
		_, err := admin().CreateTopic(context.Background(), int32(number(arguments[2])), 1, nil, arguments[1])
		check(err)
	case "delete":
		_, err := admin().DeleteTopic(context.Background(), arguments[1])
		check(err)
	case "produce":
		produce(arguments[1], arguments[2], number(arguments[3]), number(arguments[4]))
	case "member":
		member(arguments[1], arguments[2])
	case "group-member":
		groupMember(arguments[1], arguments[2], arguments[3], arguments[4], arguments[5:])
	case "share-member":
		shareMember(arguments[1], arguments[2], arguments[3])
	case "transact":
		transact(arguments[1], arguments[2], arguments[3], time.Duration(number(arguments[4]))*time.Millisecond)
	default:
		check(fmt.Errorf("unknown command %s", arguments[0]))
	}
}
