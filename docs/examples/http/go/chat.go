// Prints each message. The line `bob Hello` sends "Hello" to bob. It needs Go 1.24 or later.
//
//	go run client.go chat.go http://127.0.0.1:7090 "$(npx ringset user token ann)"
package main

import (
	"bufio"
	"crypto/rand"
	"fmt"
	"log"
	"os"
	"strings"
)

func main() {
	client := Client{URL: os.Args[1], Token: os.Args[2], Device: "go"}
	log.Fatal(client.Listen(show, func() { go sendLines(client) }))
}

func show(event Event) {
	switch event.Type {
	case "message":
		fmt.Printf("%s: %s\n", event.From, event.Message.Text)
	case "gap", "reset":
		fmt.Println("Some messages are missing.")
	}
}

func sendLines(client Client) {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		to, text, _ := strings.Cut(lines.Text(), " ")
		if _, err := client.Send(to, text, rand.Text()); err != nil {
			log.Print(err)
		}
	}
}
