// Implements the protocol of ../../README.md for the Go libraries. The first argument selects the library.
package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
)

type record struct{ key, value []byte }

type library struct {
	produce func(records <-chan record) error
	// It must leave the group and return when the context ends.
	consume func(running context.Context) error
}

var (
	libraries = map[string]library{} // Each of the other files adds its library.
	brokers   = strings.Split(os.Args[3], ",")
	topic     = os.Args[4]
	group     = os.Args[5]
)

func reportSend(value []byte, err error) {
	if err != nil {
		fmt.Printf("failed %s %q\n", value, err)
	} else {
		fmt.Printf("acked %s\n", value)
	}
}

func reportRead(value []byte) { fmt.Printf("read %s\n", value) }

func readRecords(records chan<- record) {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		key, value, _ := strings.Cut(lines.Text(), " ")
		records <- record{[]byte(key), []byte(value)}
	}
	close(records)
}

func run(selected library, role string) error {
	if role == "produce" {
		records := make(chan record, 100_000)
		go readRecords(records)
		return selected.produce(records)
	}
	running, stop := context.WithCancel(context.Background())
	go func() {
		io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	if err := selected.consume(running); running.Err() == nil {
		return err
	}
	return nil
}

func main() {
	fmt.Println("ready")
	if err := run(libraries[os.Args[1]], os.Args[2]); err != nil {
		log.Fatal(err)
	}
}
