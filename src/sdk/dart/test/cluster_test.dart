// Uses each feature against a real cluster with demo users. The integration tests of ringset start
// one, with the handler `echo`, and give its addresses in RINGSET_URL and RINGSET_API.
import 'dart:async';
import 'dart:convert';
import 'dart:io';
import 'dart:isolate';
import 'dart:typed_data';

import 'package:ringset/ringset.dart';

import 'check.dart';

final env = Platform.environment;
final cluster = Server.at(entry: env['RINGSET_URL'], api: env['RINGSET_API']!);
final nowhere = Server.at(entry: 'http://127.0.0.1:1', api: 'http://127.0.0.1:1');

Future<RingsetClient> online(String user, {Store? store, String? deviceClass}) async {
  store ??= MemoryStore();
  final client = await RingsetClient.open(
    server: cluster,
    movedFrom: [nowhere],
    store: store,
    deviceClass: deviceClass,
  );
  if (!client.isSignedIn) await client.signIn(user: user);
  await client.reaches(ClientState.online);
  return client;
}

extension on RingsetClient {
  Future<Status> reaches(ClientState state) => status.until((status) => status.state == state);

  Chat to(String uid) => chat(ConversationId.user(uid));
}

extension on Chat {
  List<String> get texts => [for (final one in snapshots.value.messages) one.text];

  Future<Message> has(bool Function(Message) test) async =>
      (await snapshots.until((shown) => shown.messages.any(test))).messages.firstWhere(test);

  Future<Message> hasText(String text) => has((one) => one.text == text);

  Future<void> shows(bool Function(Conversation) test) =>
      snapshots.until((shown) => shown.conversation != null && test(shown.conversation!));
}

Future<void> closeAll(List<RingsetClient> clients) =>
    Future.wait(clients.map((one) => one.close()));

Future<void> twoUsers(Directory _) async {
  final (ann, bob) = await (online('ann'), online('bob')).wait;
  final phone = await online('bob', deviceClass: 'mobile');
  final (annChat, bobChat, phoneChat) = (ann.to('bob'), bob.to('ann'), phone.to('ann'));
  var mostShown = 0;
  annChat.snapshots.listen((shown) {
    final texts = [
      ...shown.messages.map((one) => one.text),
      ...shown.outbox.map((one) => one.text),
    ];
    final count = texts.where((text) => text == 'hello').length;
    if (count > mostShown) mostShown = count;
  });
  await bobChat.send('hi');
  await annChat.hasText('hi');
  await annChat.send('hello');
  final hello = await bobChat.hasText('hello');
  await phoneChat.shows((one) => one.unread == 1);
  await bobChat.markRead();
  same(bob.conversations.value.single.unread, 0);
  await phoneChat.shows((one) => one.unread == 0);
  await annChat.shows((one) => one.peerReadTo == hello.msgid && one.peerDeliveredTo >= hello.msgid);
  same(mostShown, 1, 'a message is in the outbox or among the messages:');

  // A signal may be lost.
  final typing = Timer.periodic(const Duration(milliseconds: 50), (_) => bobChat.setTyping(true));
  await annChat.snapshots.until((shown) => shown.typing.contains('bob'));
  typing.cancel();
  await ann.people.online.until((uids) => uids.contains('bob'));
  await ann.people.profiles.until((known) => known.containsKey('bob'));
  same((await bob.people.updateProfile(name: 'Bob Ross')).name, 'Bob Ross');
  same((await ann.people.search('ross')).single.uid, 'bob');

  await annChat.edit(hello, 'hello again');
  await bobChat.react(hello.msgid, '👍');
  await phoneChat.has((one) => one.text == 'hello again' && one.reactions.firstOrNull?.own == true);
  same((await bob.api.search(words: 'again').last).messages.single.msgid, hello.msgid);
  await annChat.recall(hello.msgid);
  await phoneChat.has((one) => one.recalled);
  await bobChat.updateSettings(ConversationSettings(pinned: true, clearedTo: hello.msgid));
  await phoneChat.shows((one) => one.settings.pinned == true);
  same(phoneChat.texts, <String>[]);
  same(await ann.request('echo', data: [1, 'a']), [1, 'a']);
  same((await fails(ann.request('echo', data: 'refuse'), ErrorCode.handlerRefused)).reason, 'NO');
  await closeAll([ann, bob, phone]);
}

Future<void> groups(Directory folder) async {
  final store = MemoryStore();
  final (cat, dan) = await (online('cat'), online('dan', store: store)).wait;
  const team = ConversationId.group('team');
  await cat.api.createGroup(group: 'team', members: ['dan']);
  final (catChat, danChat) = (cat.chat(team), dan.chat(team));
  final sent = File('${folder.path}/plan.bin')..writeAsBytesSync(List.generate(300000, (i) => i));
  final steps = <int>[];
  final file = await catChat.files.upload(sent, onProgress: (done, _) => steps.add(done));
  same([steps.length > 1, steps.last], [true, 300000]);
  await catChat.send('the plan', files: [file], mentions: ['dan']);
  final root = await danChat.hasText('the plan');
  await danChat.shows((one) => one.unreadMentions == 1 && one.memberCount == 2);
  final inbox = await dan.api.listConversations(prefix: 'te', unreadOnly: true);
  same([inbox.conversations.single.group, inbox.totals!.messages], ['team', 1]);
  await danChat.markRead();
  await catChat.snapshots.until((shown) => shown.receipts['dan'] == root.msgid);
  await cat.chat(team).snapshots.until((shown) => shown.receipts['dan'] == root.msgid);
  // The cluster allows presence in this group, whose members have never written to each other.
  cat.people.watch(['dan'], groups: ['order-1']);
  await cat.people.online.until((online) => online.contains('dan'));
  final copy = File('${folder.path}/copy');
  await danChat.files.download(root.content!.files.single.id, copy);
  same(copy.readAsBytesSync(), sent.readAsBytesSync());
  await fails(danChat.files.download('0' * 32, copy), ErrorCode.fileNotFound);
  await fails(catChat.files.upload(sent, cancel: Future.value()), ErrorCode.cancelled);
  same(folder.listSync().length, 2);

  final thread = dan.chat(team, thread: root.msgid);
  await thread.send('agreed');
  await thread.hasText('agreed');
  await catChat.has((one) => one.replies?.count == 1);
  same(
    [thread.texts, danChat.texts],
    [
      ['the plan', 'agreed'],
      ['the plan'],
    ],
  );
  same((await dan.api.listThreads()).threads.single.root, root.msgid);

  await cat.api.removeGroupMembers(group: 'team', uids: ['dan']);
  await danChat.shows((one) => one.membership == 'removed');
  await danChat.hasText('the plan');
  same((await store.read('message/')).length, 0, 'a former member keeps no copy:');
  final refused = await danChat.send('too late');
  await dan.outbox.until((all) => all.firstOrNull?.error?.code == ErrorCode.notMember);
  await cat.api.addGroupMembers(group: 'team', uids: ['dan']);
  await dan.retry(refused);
  await catChat.hasText('too late');
  await closeAll([cat, dan]);
}

Future<void> offline(Directory folder) async {
  Future<Store> disk() async => SqliteStore(await FfiSqlite.open('${folder.path}/eve.db'));
  final fay = await online('fay');
  final fayChat = fay.to('eve');
  for (var i = 0; i < 60; i++) {
    await fayChat.send('$i');
  }
  await fayChat.hasText('59');
  var eve = await online('eve', store: await disk());
  await eve.to('fay').hasText('59');
  await eve.close();

  eve = await RingsetClient.open(server: nowhere, movedFrom: [cluster], store: await disk());
  same(eve.conversations.value.map((one) => [one.peer, one.unread]), [
    ['fay', 60],
  ]);
  var chat = eve.to('fay');
  await chat.hasText('59');
  same([chat.texts.length, chat.snapshots.value.hasOlder], [50, true]);
  await chat.markRead();
  await (chat.send('one'), chat.send('two')).wait;
  await eve.close();

  eve = await online('eve', store: await disk());
  await fayChat.hasText('two');
  await fayChat.shows((one) => one.peerReadTo == 60);
  chat = eve.to('fay');
  await chat.loadOlder();
  await chat.hasText('two');
  same([chat.texts, chat.snapshots.value.hasOlder], [fayChat.texts, false]);
  same(fayChat.texts.skip(59), ['59', 'one', 'two']);

  eve.pause();
  await fayChat.send('while paused');
  await fayChat.hasText('while paused');
  same([eve.status.value.state.name, chat.texts.last], ['paused', 'two']);
  eve.resume();
  await chat.hasText('while paused');
  await closeAll([eve, fay]);
}

Future<void> signIns(Directory _) async {
  final store = MemoryStore();
  final first = await online('gus', store: store, deviceClass: 'mobile');
  await first.to('gus').send('a note');
  await first.conversations.until((list) => list.isNotEmpty);
  same((await first.push.key()).length, 87);
  await first.push.subscribeEndpoint(env['PUSH_URL']!, p256dh: env['P256DH']!, auth: env['AUTH']!);
  await first.push.unsubscribe();

  final second = await online('gus', deviceClass: 'mobile');
  same((await first.reaches(ClientState.stopped)).error?.code.name, 'DEVICE_REPLACED');
  await second.close();
  first
    ..pause()
    ..resume();
  same(first.status.value.state.name, 'stopped');
  first.resume(takeOver: true);
  await first.reaches(ClientState.online);

  // A copy of the store has the same sign-in, so its sign-out revokes that of the first.
  final copy = MemoryStore();
  await copy.write({for (final (key, value) in await store.read('')) key: value});
  final other = await RingsetClient.open(server: cluster, store: copy)
    ..pause();
  same(await other.signOut(), true);
  await first.reaches(ClientState.signedOut);
  for (final one in [store, copy]) {
    same((await one.read('')).map((row) => row.$1), ['device/', 'format/']);
  }
  await first.signIn(user: 'gus');
  await first.conversations.until((list) => list.firstOrNull?.latest?.text == 'a note');

  final chat = first.to('gus');
  await chat.hasText('a note');
  await first.signOut();
  same(chat.texts, <String>[]);
  final cancelled = fails(first.signIn(user: 'gus'), ErrorCode.cancelled);
  await (first.signOut(), cancelled).wait;
  same(first.isSignedIn, false);
  await first.signIn(user: 'gus');
  await fails(chat.recall(1), ErrorCode.clientClosed);
  await closeAll([first, other]);
  await fails(first.signIn(user: 'gus'), ErrorCode.clientClosed);
}

Future<void> lateMessage(Directory _) async {
  final (hal, ida) = await (online('hal'), online('ida')).wait;
  const train = ConversationId.group('train');
  await hal.api.createGroup(group: 'train', members: ['ida']);
  final (halChat, idaChat) = (hal.chat(train), ida.chat(train));
  ida.pause();
  await idaChat.send('from the tunnel');
  await halChat.send('where are you?', mentions: ['ida']);
  await halChat.hasText('where are you?');
  ida.resume();
  await idaChat.shows((one) => one.latest?.text == 'from the tunnel');
  final listed = idaChat.snapshots.value.conversation!;
  same([listed.unread, listed.unreadMentions], [1, 1]);
  await idaChat.send('here');
  await idaChat.shows((one) => one.unread == 0);
  await closeAll([hal, ida]);
}

/// What Flutter runs in another isolate for a push notification.
Future<String?> inBackground(String path, Map<String, String> data) => Isolate.run(() async {
  final client = await RingsetClient.open(
    server: cluster,
    store: SqliteStore(await FfiSqlite.open(path)),
  );
  final message = await client.push.messageOf(data);
  await client.synchronize();
  await client.close();
  return message?.text;
});

Future<void> background(Directory folder) async {
  final path = '${folder.path}/kim.db';
  final store = SqliteStore(await FfiSqlite.open(path));
  final (kim, lee) = await (online('kim', store: store), online('lee')).wait;
  final (kimChat, leeChat) = (kim.to('lee'), lee.to('kim'));
  kim.pause();
  final bytes = Uint8List.fromList(List.generate(600000, (i) => i ~/ 7));
  await kim.discard(await kimChat.send('no', uploads: [Upload(bytes, name: 'b')]));
  await kimChat.send('a photo', uploads: [Upload(bytes, name: 'a.bin', width: 7)]);
  await kimChat.send('after it');
  await leeChat.send('wake up');
  final Message(:session, :msgid) = await leeChat.hasText('wake up');
  final payload = {'type': 'message', 'uid': 'kim', 'session': session, 'msgid': msgid};
  same(await inBackground(path, {'ringset': jsonEncode(payload)}), 'wake up');
  final file = (await leeChat.hasText('a photo')).content!.files.single;
  final copy = File('${folder.path}/copy');
  await leeChat.files.download(file.id, copy);
  same([file.width, base64Encode(copy.readAsBytesSync()) == base64Encode(bytes)], [7, true]);
  kim.resume();
  await kimChat.send('back');
  await kimChat.hasText('back');
  same(kimChat.texts, ['wake up', 'a photo', 'after it', 'back']);
  same((await store.read('upload/')).length, 0);
  await closeAll([kim, lee]);
}

/// After a change of the network, the earlier connections swallow all bytes, and stay open.
Future<void> newNetwork(Directory _) async {
  var (network, swallowed) = (0, 0);
  final proxy = await ServerSocket.bind(InternetAddress.loopbackIPv4, 0);
  proxy.listen((near) async {
    final own = network;
    final far = await Socket.connect('127.0.0.1', Uri.parse(cluster.api).port);
    for (final (from, to) in [(near, far), (far, near)]) {
      to.done.ignore();
      from.listen(
        (bytes) {
          if (own == network) return to.add(bytes);
          if (latin1.decode(bytes).contains('POST /v1/send-message')) swallowed++;
        },
        onDone: to.destroy,
        onError: (Object _) => to.destroy(),
      );
    }
  });
  final server = Server.at(entry: cluster.entry, api: 'http://127.0.0.1:${proxy.port}');
  final client = await RingsetClient.open(server: server, store: MemoryStore());
  await client.signIn(user: 'max');
  await client.synchronize();
  await Future.wait([for (var i = 0; i < 6; i++) client.api.listThreads()]);
  network++;
  client.resume();
  await client.to('max').send('from the street');
  // A dead connection would cost a timeout of 15 s or more.
  await client.synchronize(timeout: const Duration(seconds: 14));
  same(swallowed, 0);
  await client.close();
  await proxy.close();
}

/// The test has sent `ola` 2,500 messages since the first call of `sync` for this store, and
/// `pia` a thread of 120.
Future<void> longBacklog(Directory _) async {
  final store = SqliteStore(await FfiSqlite.open(env['BACKLOG_FILE']!));
  final ola = await RingsetClient.open(server: cluster, store: store);
  var received = 0;
  ola.events.listen((event) => event is MessageReceived ? received++ : null);
  await ola.reaches(ClientState.online);
  ola.pause();
  final chat = ola.to('ned');
  same((await chat.snapshots.until((one) => !one.isLoading)).messages.last.msgid, 2500);
  ola.resume();

  final old = ola.chat(const ConversationId.user('ned'), around: 1);
  List<Object> shown() {
    final ChatSnapshot(:messages, :hasOlder, :hasNewer) = old.snapshots.value;
    same(messages.length, messages.last.msgid - messages.first.msgid + 1, 'no gap:');
    return [messages.first.msgid, messages.last.msgid, hasOlder, hasNewer];
  }

  await old.snapshots.until((one) => !one.isLoading);
  same(
    [received, shown()],
    [
      2500,
      [1, 50, false, true],
    ],
  );
  await old.react(3, '👍');
  await old.has((one) => one.msgid == 3 && one.reactions.isNotEmpty);
  old.showNewest();
  same(shown(), [2001, 2500, true, false]);
  await old.loadAround(1890);
  await (old.loadOlder(), old.loadNewer()).wait;
  same(shown(), [1790, 1989, true, true]);
  await old.loadNewer();
  same(shown(), [1790, 2500, true, false]);

  final pia = await online('pia');
  final thread = pia.chat(const ConversationId.user('ned'), thread: 1, around: 60);
  Iterable<int> msgids() => thread.snapshots.value.messages.map((one) => one.msgid);
  await thread.snapshots.until((one) => !one.isLoading);
  same(msgids(), [for (var i = 10; i < 110; i++) i]);
  await (thread.loadOlder(), thread.loadNewer()).wait;
  same(
    [msgids(), thread.snapshots.value.hasNewer],
    [
      [for (var i = 1; i <= 120; i++) i],
      false,
    ],
  );
  await closeAll([ola, pia]);
}

void main() => runTests({
  'another isolate sends the outbox with its files, and reads a push': background,
  'a new network gets new connections': newNetwork,
  'a client is online after its whole backlog, and a chat opens anywhere in it': longBacklog,
  'two users with receipts, typing, presence, amendments and settings': twoUsers,
  'a group with files, a thread and a removal': groups,
  'a client reads and writes without a network, and pauses': offline,
  'a message from the outbox marks nothing as read': lateMessage,
  'a device is replaced, and its sign-in is revoked': signIns,
});
