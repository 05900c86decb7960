// Makes Client.java the users of a drill (docs/operate/your-program.md).
import java.util.HashMap;
import java.util.Scanner;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;

public class Drill {
  public static void main(String[] args) throws Exception {
    var clients = new HashMap<String, Client>();
    // One thread for each user, so that the messages of a user keep their order.
    var senders = new HashMap<String, Executor>();
    for (var user : System.getenv("RINGSET_USERS").split(",")) {
      var uid = user.split("=")[0];
      var client = new Client(System.getenv("RINGSET_API"), user.split("=")[1], "drill");
      clients.put(uid, client);
      senders.put(uid, Executors.newSingleThreadExecutor());
      client.listen(event -> {
        if (!event.type().equals("message")) return;
        System.out.println("received " + event.message().text() + " " + event.msgid() + " " + uid);
      });
    }
    System.out.println("ready send receive");
    for (var input = new Scanner(System.in); input.hasNextLine(); ) {
      var words = input.nextLine().split(" ");
      var id = words[1];
      senders.get(words[2]).execute(() -> {
        try {
          System.out.println("sent " + id + " " + clients.get(words[2]).send(words[3], id, id));
        } catch (Client.Refused | InterruptedException error) {
          System.out.println("failed " + id + " " + error.getMessage());
        }
      });
    }
    System.exit(0);
  }
}
