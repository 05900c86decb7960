// A client of a user or a bot, by HTTP and JSON (docs/build/http-client.md). chat.go uses it.
package main

import (
	"bytes"
	"encoding/json"
	"io"
	"math/rand"
	"net/http"
	"time"
)

const waitSeconds = 50

type Client struct{ URL, Token, Device string }

type Event struct {
	Type, Session, From string
	Msgid               int64
	Message             struct{ Text string }
}

// A Problem that is returned is not solved by a retry.
type Problem struct {
	Code, Detail, Reason string
	Retry                bool
	RetryAfterMs         int
}

func (p *Problem) Error() string { return p.Code + ": " + p.Detail }

// Call repeats the same request until it succeeds or is refused.
func (c Client) Call(method string, request, answer any, key string, timeout time.Duration) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	for pause := 100 * time.Millisecond; ; pause = min(2*pause, 5*time.Second) {
		post, err := http.NewRequest("POST", c.URL+"/v1/"+method, bytes.NewReader(body))
		if err != nil {
			return err
		}
		post.Header.Set("Authorization", "Bearer "+c.Token)
		if key != "" {
			post.Header.Set("Idempotency-Key", key)
		}
		var problem Problem
		if response, err := (&http.Client{Timeout: timeout}).Do(post); err == nil {
			data, err := io.ReadAll(response.Body)
			response.Body.Close()
			if err == nil && response.StatusCode == http.StatusOK {
				return json.Unmarshal(data, answer)
			}
			// An incomplete answer and the error of a proxy have no code.
			if json.Unmarshal(data, &problem) == nil && problem.Code != "" && !problem.Retry {
				return &problem
			}
		}
		wanted := time.Duration(problem.RetryAfterMs) * time.Millisecond
		time.Sleep(wanted + time.Duration(rand.Int63n(int64(pause))))
	}
}

// Send stores the message once for each key, and returns its msgid.
func (c Client) Send(to, text, key string) (int64, error) {
	var sent struct{ Msgid int64 }
	request := map[string]string{"to": to, "text": text}
	err := c.Call("send-message", request, &sent, key, 20*time.Second)
	return sent.Msgid, err
}

// Request calls a handler of the operator, and decodes its result. Retries need the key.
func (c Client) Request(name string, data, result any, key string) error {
	request := map[string]any{"device": c.Device, "name": name, "data": data}
	return c.Call("request", request, &struct{ Result any }{result}, key, 20*time.Second)
}

// Listen gives each event to onEvent. No message after onReady is missed.
func (c Client) Listen(onEvent func(Event), onReady func()) error {
	for since, wait := "", 0; ; wait = waitSeconds {
		var batch struct {
			Events []Event
			Next   string
		}
		request := map[string]any{"device": c.Device, "since": since, "waitSeconds": wait}
		timeout := time.Duration(wait+20) * time.Second
		if err := c.Call("sync", request, &batch, "", timeout); err != nil {
			return err
		}
		if since == "" {
			onReady()
		}
		for _, event := range batch.Events {
			onEvent(event)
		}
		// The next call confirms the batch, so this must follow the work.
		since = batch.Next
	}
}
