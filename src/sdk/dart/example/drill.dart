// Makes this package the users of a drill:
//
//   dart compile exe example/drill.dart -o drill
//   ringset chaos run leader-kill --client ./drill
import 'dart:async';
import 'dart:convert';
import 'dart:io';

import 'package:ringset/ringset.dart';

final env = Platform.environment;

/// A user with a store of its own, which outlives the kills of this program.
class User {
  User(this.client);

  final RingsetClient client;
  final _chats = <String, Chat>{};
  final _reported = <String>{};
  final _unanswered = <String>{};

  static Future<User> open(String uid, String token) async {
    final file = '${env['RINGSET_STATE']}/${Uri.encodeComponent(uid)}.db';
    final client = await RingsetClient.open(
      server: Server.at(api: env['RINGSET_API']!),
      store: SqliteStore(await FfiSqlite.open(file)),
      tokens: TokenSource(uid, () async => token),
    );
    return User(client);
  }

  /// Reports what the chat shows, so the drill checks the store. A run repeats what it finds there.
  Chat chatWith(String peer) =>
      _chats[peer] ??= client.chat(ConversationId.user(peer))..snapshots.listen(_report);

  void _report(ChatSnapshot snapshot) {
    for (final Message(:text, :msgid, :from) in snapshot.messages) {
      if (from == client.uid) {
        if (_unanswered.remove(text)) print('sent $text $msgid');
      } else if (_reported.add('$from $msgid')) {
        print('received $text $msgid ${client.uid}');
      }
    }
  }

  Future<void> send(String key, String to) async {
    final chat = chatWith(to);
    _unanswered.add(key);
    // The drill repeats lines, so the id must follow from the key.
    final id = 1 + key.codeUnits.fold<int>(0, (hash, unit) => (hash * 131 + unit) % (1 << 50));
    await chat.sendContent(Content(text: key), id: id);
    _report(chat.snapshots.value);
  }
}

Future<void> main() async {
  final users = <String, User>{};
  for (final [uid, token] in env['RINGSET_USERS']!.split(',').map((pair) => pair.split('='))) {
    users[uid] = await User.open(uid, token);
  }
  for (final user in users.values) {
    final client = user.client;
    client.events.listen((event) {
      if (event is! SendFailed) return;
      print('failed ${event.outgoing.text} ${event.outgoing.error!.code.name}');
      client.discard(event.outgoing).ignore();
    });
    users.keys.where((uid) => uid != client.uid).forEach(user.chatWith);
  }
  print('ready send receive');
  await for (final line in stdin.transform(utf8.decoder).transform(const LineSplitter())) {
    if (line.split(' ') case ['send', final key, final from, final to]) {
      await users[from]!.send(key, to);
    }
  }
  await Future.wait(users.values.map((user) => user.client.close()));
}
