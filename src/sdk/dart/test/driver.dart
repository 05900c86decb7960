// A client that the integration tests of ringset control. Each line of its input is a command as
// JSON, and gets one answer. Lines with `type` report events.
import 'dart:async';
import 'dart:convert';
import 'dart:io';

import 'package:ringset/ringset.dart';
import 'package:ringset/src/clock.dart';
import 'package:ringset/src/replica/device.dart';

void say(Json line) => print(jsonEncode(line));

/// A store whose content can be copied between two writes.
final class CopiedStore implements DurableStore {
  CopiedStore(this._store);

  final DurableStore _store;
  Future<void> _last = Future.value();

  Future<T> _inTurn<T>(Future<T> Function() call) {
    final result = _last.then((_) => call());
    _last = result.then((_) {}, onError: (Object _) {});
    return result;
  }

  /// The events of the copied transactions are reported before the answer of [done].
  Future<void> copyTo(Store other, void Function() done) => _inTurn(() async {
    await other.write({for (final (key, value) in await _store.read('')) key: value});
    await other.close();
    done();
  });

  @override
  Future<List<StoreEntry>> read(String prefix) => _inTurn(() => _store.read(prefix));

  @override
  Future<void> write(Map<String, String?> changes) => _inTurn(() => _store.write(changes));

  @override
  Future<bool> acquire() => _inTurn(_store.acquire);

  @override
  Future<bool> hasChanged() => _inTurn(_store.hasChanged);

  @override
  Future<void> release() => _inTurn(_store.release);

  @override
  Future<List<StoreEntry>> salvage(String prefix) => _inTurn(() => _store.salvage(prefix));

  @override
  Future<void> reset(Map<String, String> entries) => _inTurn(() => _store.reset(entries));

  @override
  Future<void> close() => _inTurn(_store.close);
}

late CopiedStore store;
late Server server;
late RingsetClient client;

/// After a day, the token has expired, and a busy set no longer knows what has changed since.
Future<void> letDayPass() async {
  final device = Device.decode((await store.read('device/')).single.$2)..isListOutdated = true;
  device.signIn = (token: '', renewal: device.signIn!.renewal, renewAtMs: 0);
  await store.write({'device/': device.encode()});
}

Future<void> open(Json command) async {
  final laterMs = command['laterMs'] as int? ?? 0;
  wallMs = () => DateTime.now().millisecondsSinceEpoch + laterMs;
  store = CopiedStore(SqliteStore(await FfiSqlite.open(command['file'] as String)));
  if (command['isDayLater'] == true) await letDayPass();
  final (uid, token) = (command['uid'] as String, command['token'] as String?);
  server = Server.at(api: command['api'] as String, entry: command['entry'] as String?);
  client = await RingsetClient.open(
    server: server,
    store: store,
    movedFrom: [if (command['movedFrom'] case final String url) Server(url)],
    tokens: token == null ? null : TokenSource(uid, () async => token),
  );
  client.events.listen((event) {
    if (event case MessageReceived(:final message) when message.from != uid) {
      if (message.type != 'break') say({'type': 'message', 'text': message.text});
    }
    if (event is MessagesMissed) say({'type': 'gap'});
    if (event is HistoryReset) say({'type': 'reset'});
  });
  client.status.where((status) => status.state == ClientState.stopped).listen((status) {
    say({'type': 'error', 'code': status.error!.code.name});
  });
  // After an expiry, the user does not sign in again, like the finder of a lost phone.
  final hasSecret = Device.decode((await store.read('device/')).single.$2).signIn != null;
  if (!client.isSignedIn && !hasSecret) await client.signIn(user: uid);
}

Future<List<String>> textsOf(String peer) async {
  if (client.uid.isEmpty) return [];
  final chat = client.chat(ConversationId.user(peer));
  final snapshot = await chat.snapshots.firstWhere((one) => !one.isLoading);
  chat.close();
  return [
    for (final one in snapshot.messages) one.text,
    for (final one in client.conversations.value) ?one.latest?.text,
  ];
}

Future<void> send(String to, String text) async {
  final chat = client.chat(ConversationId.user(to));
  final Outgoing(:id) = await chat.send(text);
  chat.close();
  final outbox = await client.outbox.firstWhere(
    (all) => all.every((one) => one.id != id || one.error != null),
  );
  if (outbox.where((one) => one.id == id).firstOrNull?.error case final error?) throw error;
}

Future<void> readAll(String session) async {
  final chat = client.chat(ConversationId.session(session));
  do {
    await chat.loadOlder();
  } while (chat.snapshots.value.hasOlder);
  chat.close();
}

/// What an application would show if it started from the store without a network.
Future<List<Json>> shownOffline() async {
  final copy = MemoryStore();
  await store.copyTo(copy, () {});
  final offline =
      await RingsetClient.open(
          server: Server.at(api: 'http://a.invalid'),
          movedFrom: [server],
          store: copy,
        )
        ..pause();
  final shown = <Json>[];
  for (final conversation in offline.conversations.value) {
    final chat = offline.chat(ConversationId.session(conversation.session));
    final snapshot = await chat.snapshots.firstWhere((one) => !one.isLoading);
    shown.add({
      ...conversation.toJson(),
      'hasOlder': snapshot.hasOlder,
      'messages': [for (final one in snapshot.messages) one.toJson()],
    });
  }
  await offline.close();
  return shown;
}

Future<void> execute(Json command) async {
  Object? result;
  switch (command) {
    case {'do': 'open'}:
      await open(command);
    case {'do': 'online'}:
      await client.status.firstWhere((status) => status.state == ClientState.online);
    case {'do': 'list', 'count': final int count}:
      await client.conversations.firstWhere((list) => list.length == count);
    case {'do': 'profiles', 'count': final int count}:
      await client.people.profiles.firstWhere((known) => known.length == count);
    case {'do': 'send', 'to': final String to, 'text': final String text}:
      await send(to, text);
    case {'do': 'read', 'session': final String session}:
      await readAll(session);
    case {'do': 'outcome'}:
      final status = await client.status.firstWhere(
        (one) =>
            one.state == ClientState.online ||
            (one.error != null && one.state != ClientState.connecting),
      );
      result = status.error?.code.name ?? 'online';
    case {'do': 'texts', 'peer': final String peer}:
      result = await textsOf(peer);
    case {'do': 'write', 'peer': final String peer, 'text': final String text}:
      await client.chat(ConversationId.user(peer)).send(text);
    case {'do': 'damage'}:
      result = client.storeDamage.value?.properties;
    case {'do': 'signOut'}:
      await client.signOut();
    case {'do': 'close'}:
      await client.close();
    case {'do': 'lost'}:
      result = [for (final message in client.lostMessages.value) message.toJson()];
    case {'do': 'shown'}:
      result = await shownOffline();
    case {'do': 'copy', 'file': final String file}:
      return store.copyTo(SqliteStore(await FfiSqlite.open(file)), () => say({}));
    default:
      throw ArgumentError.value(command);
  }
  say({'result': result});
}

Future<void> main() async {
  await for (final line in stdin.transform(utf8.decoder).transform(const LineSplitter())) {
    try {
      await execute(jsonDecode(line) as Json);
    } on RingsetException catch (error) {
      say({'code': error.code.name, 'message': error.message});
    }
  }
  await client.close();
}
