// Makes client.go the users of a drill (docs/operate/your-program.md).
package main

import (
	"bufio"
	"fmt"
	"log"
	"os"
	"strings"
)

func main() {
	outboxes := map[string]chan []string{}
	ready := make(chan bool)
	for _, user := range strings.Split(os.Getenv("RINGSET_USERS"), ",") {
		uid, token, _ := strings.Cut(user, "=")
		client := Client{URL: os.Getenv("RINGSET_API"), Token: token, Device: "drill"}
		outboxes[uid] = make(chan []string, 100)
		go send(client, outboxes[uid])
		onEvent := func(event Event) {
			if event.Type == "message" {
				fmt.Println("received", event.Message.Text, event.Msgid, uid)
			}
		}
		go func() { log.Fatal(client.Listen(onEvent, func() { ready <- true })) }()
		<-ready
	}
	fmt.Println("ready send receive")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		outboxes[words[2]] <- words
	}
}

// send waits for each answer, so that the messages of a user keep their order.
func send(client Client, outbox chan []string) {
	for words := range outbox {
		id, to := words[1], words[3]
		if msgid, err := client.Send(to, id, id); err == nil {
			fmt.Println("sent", id, msgid)
		} else {
			fmt.Println("failed", id, err)
		}
	}
}
