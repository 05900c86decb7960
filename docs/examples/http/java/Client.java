// A client of a user or a bot, by HTTP and JSON (docs/build/http-client.md). It needs Java 17, and
// Gson for JSON.
//
//   java -cp /usr/share/java/gson.jar Client.java http://127.0.0.1:7090 "$(npx ringset user token ann)"
//
// It prints each message. The line `bob Hello` sends "Hello" to bob.
import com.google.gson.Gson;
import com.google.gson.JsonElement;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.UUID;
import java.util.function.Consumer;

public record Client(String url, String token, String device) {
  static final int WAIT_SECONDS = 50;
  static final Gson JSON = new Gson();
  static final HttpClient HTTP =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  record Message(long msgid, String text) {}
  record Event(String type, String session, long msgid, String from, Message message) {}
  record Batch(List<Event> events, String next) {}
  record Problem(String code, String reason, String detail, boolean retry, long retryAfterMs) {}
  record Handled(JsonElement result) {}

  /** A problem that a retry does not solve. */
  static class Refused extends Exception {
    final transient Problem problem;

    Refused(Problem problem) {
      super(problem.code() + ": " + problem.detail());
      this.problem = problem;
    }
  }

  /** Repeats the same request until it succeeds or is refused. */
  <T> T call(String method, Object request, Class<T> answer, String key, int timeoutSeconds)
      throws Refused, InterruptedException {
    var post = HttpRequest.newBuilder(URI.create(url + "/v1/" + method))
        .header("Authorization", "Bearer " + token)
        .timeout(Duration.ofSeconds(timeoutSeconds))
        .POST(HttpRequest.BodyPublishers.ofString(JSON.toJson(request)));
    if (key != null) post.header("Idempotency-Key", key);
    for (long pauseMs = 100; ; pauseMs = Math.min(2 * pauseMs, 5000)) {
      long wantedMs = 0;
      try {
        var response = HTTP.send(post.build(), HttpResponse.BodyHandlers.ofString());
        if (response.statusCode() == 200) return JSON.fromJson(response.body(), answer);
        // The error of a proxy has no code.
        if (response.body().startsWith("{")) {
          var problem = JSON.fromJson(response.body(), Problem.class);
          if (problem.code() != null && !problem.retry()) throw new Refused(problem);
          wantedMs = problem.retryAfterMs();
        }
      } catch (IOException error) {
        // The request may have taken effect. With the same key, a retry is safe.
      }
      Thread.sleep(wantedMs + (long) (Math.random() * pauseMs));
    }
  }

  /** Stores the message once for each key, and returns its msgid. */
  long send(String to, String text, String key) throws Refused, InterruptedException {
    return call("send-message", Map.of("to", to, "text", text), Message.class, key, 20).msgid();
  }

  /** Calls a handler of the operator, and returns its result. Retries need the key. */
  JsonElement request(String name, Object data, String key) throws Refused, InterruptedException {
    var request = Map.of("device", device, "name", name, "data", data);
    return call("request", request, Handled.class, key, 20).result();
  }

  Batch sync(String since, int waitSeconds) throws Refused, InterruptedException {
    var request = Map.of("device", device, "since", since, "waitSeconds", waitSeconds);
    return call("sync", request, Batch.class, null, waitSeconds + 20);
  }

  /** Gives each event to onEvent, in a new thread. No message after this call is missed. */
  void listen(Consumer<Event> onEvent) throws Refused, InterruptedException {
    var first = sync("", 0);
    new Thread(() -> {
      try {
        // The next call confirms the batch, so it must follow the work.
        for (var batch = first; ; batch = sync(batch.next(), WAIT_SECONDS)) {
          batch.events().forEach(onEvent);
        }
      } catch (Refused | InterruptedException error) {
        error.printStackTrace();
        System.exit(1);
      }
    }).start();
  }

  public static void main(String[] args) throws Exception {
    var client = new Client(args[0], args[1], "java");
    client.listen(event -> {
      switch (event.type()) {
        case "message" -> System.out.println(event.from() + ": " + event.message().text());
        case "gap", "reset" -> System.out.println("Some messages are missing.");
      }
    });
    for (var input = new Scanner(System.in); input.hasNext(); ) {
      try {
        client.send(input.next(), input.nextLine().trim(), UUID.randomUUID().toString());
      } catch (Refused error) {
        System.err.println(error.getMessage());
      }
    }
  }
}
