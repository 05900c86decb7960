// Runs in a browser. The query of its page has the addresses of a cluster with demo users.
import 'dart:typed_data';

import 'package:ringset/ringset.dart';

import 'check.dart';

Future<void> main() async {
  final query = Uri.base.queryParameters;
  final server = Server.at(entry: query['entry'], api: query['api']!);
  Future<RingsetClient> online(String user) async {
    final client = await RingsetClient.open(server: server, store: MemoryStore());
    await client.signIn(user: user);
    await client.synchronize();
    return client;
  }

  await fails(FfiSqlite.open('a.db'), ErrorCode.unsupported);
  final offline = await RingsetClient.open(
    server: Server('http://127.0.0.1:1'),
    store: MemoryStore(),
  );
  await fails(offline.signIn(user: 'ann'), ErrorCode.unreachable);
  final (ann, bob) = await (online('ann'), online('bob')).wait;
  final annChat = ann.chat(const ConversationId.user('bob'));
  final bobChat = bob.chat(const ConversationId.user('ann'));
  ann.pause();
  await annChat.send('héllo 😀', uploads: [Upload(Uint8List(300000), name: 'a.bin')]);
  await annChat.sendContent(const Content(text: 'a large id'), id: 0xfffffffffffff);
  ann.resume();
  final message = (await bobChat.snapshots.until((one) => one.messages.length == 2)).messages.first;
  same([message.text, message.content!.files.single.sizeBytes], ['héllo 😀', 300000]);
  await bobChat.files.address(message.content!.files.single.id);
  await fails(bobChat.recall(99), ErrorCode.messageNotFound);
  await bobChat.updateSettings(const ConversationSettings(pinned: true));
  await bob.chat(const ConversationId.user('bob')).send('newer, but not pinned');
  await bob.conversations.until((all) => all.length == 2 && all.first.peer == 'ann');
  same(await ann.signOut(), true);
  print('passed');
}
