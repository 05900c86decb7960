// A messenger for the terminal. It shows its conversations without a network too.
//
//   dart compile exe example/ringset_example.dart -o messenger
//   ./messenger ann.db                             # the cluster of `npm start`
//   ./messenger ann.db https://chat.example.com    # a deployment
import 'dart:async';
import 'dart:convert';
import 'dart:io';

import 'package:ringset/ringset.dart';

const help = '''
/login USER [PASSWORD]   /logout   /list   /to USER   /group NAME   /new NAME USER…
/older   /edit MSGID TEXT   /recall MSGID   /react MSGID EMOJI   /file PATH   /search WORDS   /quit
Any other line is sent to the open conversation.''';

Future<void> main(List<String> arguments) async {
  try {
    if (arguments case [final path, ...final url] when url.length < 2 && !path.startsWith('-')) {
      final server = switch (url) {
        [final url] => Server(url),
        _ => localServer(),
      };
      final store = SqliteStore(await FfiSqlite.open(path));
      return await Messenger(await RingsetClient.open(server: server, store: store)).run();
    }
    stderr.writeln('Usage: messenger DATABASE [URL]');
  } on RingsetException catch (error) {
    stderr.writeln('${error.code.name}: ${error.message}');
  }
  exitCode = 1;
}

/// The cluster that `RINGSET_URL` and `RINGSET_API` name, or else that of `npm start`.
Server localServer() => switch (Platform.environment) {
  {'RINGSET_URL': final entry, 'RINGSET_API': final api} => Server.at(entry: entry, api: api),
  _ => Server.local(),
};

/// Texts of other users must not control the terminal.
void say(String line) => print(line.replaceAll(RegExp(r'[^\P{Cc}\n]', unicode: true), '�'));

class Messenger {
  Messenger(this.client);

  final RingsetClient client;
  Chat? openChat;

  Chat get chat => openChat ?? (throw const FormatException('Use /to or /group first.'));

  Future<void> run() async {
    say(help);
    client.status.map((status) => status.state.name).distinct().listen((name) => say('[$name]'));
    client.events.listen(onEvent);
    showList();
    await for (final line in stdin.transform(utf8.decoder).transform(const LineSplitter())) {
      if (line == '/quit') break;
      try {
        await execute(line);
      } on RingsetException catch (error) {
        say('${error.code.name}: ${error.message}');
      } on FormatException catch (error) {
        say(error.message);
      } on FileSystemException catch (error) {
        say('${error.message}: ${error.path}');
      }
    }
    await client.close();
  }

  Future<void> execute(String line) async {
    switch (line.trim().split(RegExp(r'\s+'))) {
      case ['/login', final user, ...final password]:
        await client.signIn(user: user, password: password.isEmpty ? null : password.join(' '));
      case ['/logout']:
        await client.signOut();
      case ['/list']:
        showList();
      case ['/to', final uid]:
        open(ConversationId.user(uid));
      case ['/group', final name]:
        open(ConversationId.group(name));
      case ['/new', final name, ...final members]:
        await client.api.createGroup(group: name, members: members);
        open(ConversationId.group(name));
      case ['/older']:
        await chat.loadOlder();
      case ['/edit', final msgid, ...final words]:
        final found = chat.snapshots.value.messages.where((one) => '${one.msgid}' == msgid);
        if (found.isEmpty) throw const FormatException('No such message is shown.');
        await chat.edit(found.single, words.join(' '));
      case ['/recall', final msgid]:
        await chat.recall(int.parse(msgid));
      case ['/react', final msgid, final emoji]:
        await chat.react(int.parse(msgid), emoji);
      case ['/file', ...final path]:
        final file = File(path.join(' '));
        final upload = Upload(await file.readAsBytes(), name: file.uri.pathSegments.last);
        await chat.send('', uploads: [upload]);
      case ['/search', ...final words]:
        final found = await client.api.search(words: words.join(' ')).last;
        found.messages.map((one) => '${one.session} ${describe(one)}').forEach(say);
      case [final word, ...] when word.startsWith('/'):
        say(help);
      case ['']:
        break;
      default:
        await chat.send(line);
    }
  }

  void showList() {
    for (final one in client.conversations.value.take(20)) {
      final name = one.peer == null ? '#${one.group}' : '@${one.peer}';
      say('$name (${one.unread} unread) ${one.latest?.text ?? ''}');
    }
  }

  /// A terminal cannot change earlier lines, so each snapshot prints those that are new.
  void open(ConversationId id) {
    final opened = client.chat(id);
    openChat?.close();
    openChat = opened;
    var shown = <String>{};
    opened.snapshots.listen((snapshot) {
      final lines = {
        if (snapshot.hasOlder && !snapshot.isLoading) '(/older reads earlier messages)',
        if (snapshot.error case final error?) '(${error.message})',
        ...snapshot.messages.map(describe),
        for (final one in snapshot.outbox) '${one.error?.code.name ?? 'sending'}: ${one.text}',
        for (final uid in snapshot.typing) '(${client.people.nameOf(uid)} is typing)',
      };
      lines.difference(shown).forEach(say);
      shown = lines;
      opened.markRead().ignore();
    });
  }

  String describe(Message message) => [
    '${message.msgid} ${message.from}:',
    message.recalled ? '(recalled)' : message.text,
    if (message.editedAtMs != null) '(edited)',
    for (final file in message.content?.files ?? const <Attachment>[]) '[${file.name}]',
    for (final reaction in message.reactions) '${reaction.emoji}×${reaction.count}',
  ].join(' ');

  void onEvent(ClientEvent event) {
    switch (event) {
      case MessageReceived(:final message) when message.session != openChat?.session:
        say('${message.session} ${describe(message)}');
      case HistoryReset():
        say('[the history has changed, and is read again]');
      default:
    }
  }
}
