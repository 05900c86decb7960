// The tests that need no cluster: dart run test/store_test.dart
import 'dart:async';
import 'dart:convert';
import 'dart:io';
import 'dart:math';

import 'package:ringset/ringset.dart';
import 'package:ringset/src/clock.dart';
import 'package:ringset/src/generated/types.dart' show Event, SyncResponse;
import 'package:ringset/src/net/account.dart';
import 'package:ringset/src/net/calls.dart';
import 'package:ringset/src/net/transport.dart';
import 'package:ringset/src/platform/platform.dart';
import 'package:ringset/src/replica/apply.dart';
import 'package:ringset/src/replica/history.dart';
import 'package:ringset/src/replica/replica.dart';
import 'package:ringset/src/sender.dart';
import 'package:ringset/src/store/store.dart';

import 'check.dart';

Future<Store> sqliteIn(Directory folder) async =>
    SqliteStore(await FfiSqlite.open('${folder.path}/a.db'));

Message messageOf(int msgid, String text, {String session = 's', bool recalled = false}) => Message(
  session: session,
  msgid: msgid,
  from: 'ann',
  atMs: msgid,
  type: 'text',
  text: text,
  notice: false,
  recalled: recalled,
  pinned: false,
);

Future<void> receive(Replica replica, List<Message> messages) => replica.change(
  () => replica.applySync(
    SyncResponse(
      next: 'after ${messages.last.msgid}',
      events: [
        for (final one in messages)
          Event(type: 'message', session: one.session, msgid: 1, from: '', atMs: 1, message: one),
      ],
    ),
  ),
);

final class FailingStore implements Store {
  final inner = MemoryStore();
  bool isFull = false;

  @override
  Future<List<StoreEntry>> read(String prefix) => inner.read(prefix);

  @override
  Future<void> write(Map<String, String?> changes) =>
      isFull ? throw const FileSystemException('the disk is full') : inner.write(changes);

  @override
  Future<void> close() async {}
}

Future<void> checkContract(Store store) async {
  await store.write({'a/1': 'one', 'a/😀': 'nul \u0000 é', 'a0': 'no', 'b/x\t1': '', 'a/2': 'two'});
  await store.write({'a/2': null, 'a/1': 'again', 'missing': null});
  same({for (final (_, value) in await store.read('a/')) value}.toList()..sort(), [
    'again',
    'nul \u0000 é',
  ]);
  same([(await store.read('b/x\t')).length, (await store.read('')).length], [1, 4]);
  await store.close();
}

/// Pages are read at one moment and added at a later one, while events lag behind the server.
void checkRandomHistory(Random random) {
  final history = History('s', {});
  final server = <int, Message>{for (var i = 1; i <= 20; i++) i: messageOf(i, 'first')};
  final events = <void Function()>[];
  final pages = <void Function()>[];
  var latest = 20;
  for (var step = 0; step < 300; step++) {
    final target = server.keys.elementAtOrNull(random.nextInt(server.length + 1));
    switch (random.nextInt(12)) {
      case 0 || 1:
        final message = server[++latest] = messageOf(latest, 'first');
        events.add(() => history.append(message));
      case 2 || 3 when target != null && !server[target]!.recalled:
        final recalled = random.nextBool();
        final changed = server[target] = messageOf(target, '$step', recalled: recalled);
        final msgid = ++latest;
        final isMissed = random.nextInt(8) == 0;
        events.add(() => isMissed ? history.forgetThrough(msgid) : history.update(changed));
      case 4 when target != null && random.nextInt(4) == 0:
        server.removeWhere((msgid, _) => msgid <= target);
        events.add(() => history.delete(1, target));
      case 5 when history.hasOlder(null):
        final read = history.beginRead(null);
        final older = server.values.where((one) => one.msgid < (read.before ?? 1e9)).toList();
        final page = older.sublist(max(older.length - 4, 0));
        pages.add(() {
          history.addPage(read, page, isLast: older.length <= 4);
          history.endRead(read);
        });
      case 6 when pages.isNotEmpty:
        pages.removeAt(random.nextInt(pages.length))();
      case 7 when random.nextInt(4) == 0:
        history.trim(8);
      case > 7 when events.isNotEmpty:
        events.removeAt(0)();
    }
    final from = history.completeFrom(null);
    if (events.isNotEmpty || from == null) continue;
    final expected = server.values.where((one) => one.msgid >= from);
    same(history.view(null).map((one) => one.toJson()), expected.map((one) => one.toJson()));
  }
}

/// An application can implement each part of the client in its tests.
abstract class Fake implements Api, Push, Files, People {}

Future<RingsetClient> offlineClient(Store store) => RingsetClient.open(
  server: Server.at(api: 'http://127.0.0.1:1'),
  store: store,
  tokens: TokenSource('ann', () async => 'token'),
);

/// Lets another connection hold the lock during the first statement after [recreate].
final class ContendedSqlite implements SqliteBinding {
  ContendedSqlite(this.inner, this.other);

  final SqliteBinding inner;
  final DurableStore other;
  bool _isHeld = false;

  @override
  Future<List<List<Object?>>> query(String sql, List<String> arguments) =>
      inner.query(sql, arguments).whenComplete(() async {
        if (_isHeld) await other.release();
        _isHeld = false;
      });

  @override
  Future<void> transaction(List<SqlStatement> statements) => inner.transaction(statements);

  @override
  Future<void> recreate() async {
    await inner.recreate();
    await other.acquire();
    _isHeld = true;
  }

  @override
  Future<void> close() => inner.close().whenComplete(other.close);
}

/// Stops for good, as a crashed application does, at a call around [recreate].
final class CrashingSqlite implements SqliteBinding {
  /// With 0 [callsLeft], it crashes instead of [recreate], and otherwise that many calls later.
  CrashingSqlite(this.inner, this.callsLeft);

  final SqliteBinding inner;
  int callsLeft;
  bool _isRepairing = false;
  final crashed = Completer<void>();

  Future<T> _unlessCrashed<T>(Future<T> Function() call) async {
    if (!_isRepairing || callsLeft-- > 0) return call();
    crashed.complete(inner.close());
    return Completer<T>().future;
  }

  @override
  Future<List<List<Object?>>> query(String sql, List<String> arguments) =>
      _unlessCrashed(() => inner.query(sql, arguments));

  @override
  Future<void> transaction(List<SqlStatement> statements) =>
      _unlessCrashed(() => inner.transaction(statements));

  @override
  Future<void> recreate() {
    _isRepairing = true;
    return _unlessCrashed(inner.recreate);
  }

  @override
  Future<void> close() => inner.close();
}

/// Changes the store by a connection of its own, as another isolate does.
Future<void> inBackground(Directory folder, Future<void> Function(Replica) work) async {
  const lockTimeout = Duration(seconds: 30);
  final store = await sqliteIn(folder);
  final replica = await Replica.open(store, const StoreLimits(), lockTimeout: lockTimeout);
  await work(replica);
  await replica.close();
}

bool hasSecret(Directory folder) => folder.listSync().whereType<File>().any(
  (file) => latin1.decode(file.readAsBytesSync()).contains('secret'),
);

Map<String, String?> rowsOf(String? value) => {for (var i = 0; i < 100; i++) 'a/$i': value};

/// Opens a store with one row, and checks that its files have no trace of the deleted ones.
Future<void> checkRecovery(Directory folder) async {
  same(hasSecret(folder), true, 'before the recovery');
  final store = await sqliteIn(folder);
  same([(await store.read('')).length, hasSecret(folder)], [1, false]);
  await store.close();
}

void main() => runTests({
  'models and ids are compared and printed by their content': (_) async {
    Set<Object> values(String text) => {
      ChatSnapshot(messages: [messageOf(1, text)], typing: {text}),
      Outgoing(
        id: 1,
        session: 's',
        content: Content(
          fields: {
            'a': [text],
          },
        ),
      ),
      MessageReceived(messageOf(1, text)),
      ConversationId.user(text),
      ConversationId.group(text),
      ConversationId.session('group/$text'),
    };
    same({...values('a'), ...values('a'), ...values('b')}.length, 10);
    same('${const ConversationId.user('bob')}', 'ConversationId(user: bob)');
  },
  'a message disappears from an open chat without a network': (_) async {
    final store = MemoryStore();
    await (await offlineClient(store)).close();
    final (realClock, endMs) = (wallMs, wallMs() + Duration.millisecondsPerHour);
    final message = messageOf(1, 'secret', session: 'p2p/ann/bob').toJson();
    await receive(await Replica.open(store, const StoreLimits()), [
      Message.fromJson({...message, 'disappearsAtMs': endMs}),
    ]);
    final client = await offlineClient(store)
      ..pause();
    final chat = client.chat(const ConversationId.user('bob'));
    await chat.snapshots.until((one) => one.messages.isNotEmpty);
    wallMs = () => endMs;
    await chat.snapshots.until((one) => one.messages.isEmpty);
    wallMs = realClock;
    same((await store.read('message/')).length, 0);
    await client.close();
  },
  'a paused client applies the timers and the revocation of another isolate': (folder) async {
    final client = await offlineClient(await sqliteIn(folder))
      ..pause();
    final chat = client.chat(const ConversationId.user('bob'));
    await chat.send('unsent');
    final (realClock, endMs) = (wallMs, wallMs() + Duration.millisecondsPerHour);
    final timed = messageOf(2, 'secret', session: 'p2p/ann/bob').toJson();
    final messages = [
      messageOf(1, 'kept', session: 'p2p/ann/bob'),
      Message.fromJson({...timed, 'disappearsAtMs': endMs}),
    ];
    await inBackground(folder, (replica) => receive(replica, messages));
    wallMs = () => endMs;
    await chat.snapshots.until((one) => one.messages.length == 1);
    wallMs = realClock;
    same(File('${folder.path}/a.db').readAsStringSync(encoding: latin1).contains('secret'), false);
    await inBackground(folder, (replica) => replica.erase('', () => true));
    await client.status.until((status) => status.state == ClientState.signedOut);
    same([chat.snapshots.value.messages.length, client.outbox.value.length], [0, 0]);
    await client.close();
  },
  'a paused client neither reads nor erases a store that another server has got': (folder) async {
    final client = await offlineClient(await sqliteIn(folder))
      ..pause();
    await inBackground(folder, (replica) => replica.change(() => replica.bind(Server.local(), [])));
    await fails(client.synchronize(), ErrorCode.storeOfOtherServer);
    await fails(client.signOut(), ErrorCode.storeOfOtherServer);
    await client.close();
  },
  'a repair keeps the outbox if another isolate takes the lock meanwhile': (folder) async {
    final other = await sqliteIn(folder) as DurableStore;
    final store = SqliteStore(ContendedSqlite(await FfiSqlite.open('${folder.path}/a.db'), other));
    await store.reset({'outbox/1': 'unsent'});
    same((await store.read('outbox/')).length, 1);
    await store.close();
  },
  'the outbox survives a crash at any step of a repair': (folder) async {
    final file = File('${folder.path}/a.db');
    var client = await offlineClient(await sqliteIn(folder));
    await client.chat(const ConversationId.user('bob')).send('unsent');
    await client.close();
    final damaged = file.readAsBytesSync()..fillRange(1536, 2048, 0);
    for (var (calls, isRepaired) = (0, false); !isRepaired; calls++) {
      file.writeAsBytesSync(damaged);
      final sqlite = CrashingSqlite(await FfiSqlite.open(file.path), calls);
      final opening = Replica.open(SqliteStore(sqlite), const StoreLimits());
      isRepaired = await Future.any([
        opening.then((replica) => replica.close()).then((_) => true),
        sqlite.crashed.future.then((_) => false),
      ]);
      for (final copy in folder.listSync().where((one) => one.path.endsWith('-repair'))) {
        same(copy.statSync().modeString(), 'rw-------');
      }
      client = await offlineClient(await sqliteIn(folder));
      same(client.outbox.value.map((one) => one.text), ['unsent'], 'after $calls calls');
      await client.close();
      same(File('${file.path}-repair').existsSync(), false);
    }
  },
  'the outbox survives the loss of its index': (folder) async {
    var client = await offlineClient(await sqliteIn(folder));
    for (var i = 0; i < 20; i++) {
      await client.chat(const ConversationId.user('bob')).send('$i');
    }
    await client.close();
    // The fourth page is the root of the index.
    final file = File('${folder.path}/a.db');
    file.writeAsBytesSync(file.readAsBytesSync()..fillRange(1536, 2048, 0));
    client = await offlineClient(await sqliteIn(folder));
    same([client.outbox.value.length, client.storeDamage.value?.lostUnsent], [20, 0]);
    await client.close();
  },
  'no replaced or deleted value stays in the file': (folder) async {
    final (store, random, live) = (await sqliteIn(folder), Random(1), <String, String>{});
    for (var round = 0; round < 60; round++) {
      final changes = <String, String?>{};
      for (var i = 0; i < 200; i++) {
        final (key, text) = ('m/${random.nextInt(2000)}', '<text $round.$i>');
        changes[key] = random.nextInt(3) == 0 ? null : text.padLeft(80).padRight(100 + i);
        live[key] = changes[key] == null ? '' : text;
      }
      await store.write(changes);
      final file = latin1.decode(File('${folder.path}/a.db').readAsBytesSync());
      final found = {for (final match in RegExp('<text [0-9.]+>').allMatches(file)) match[0]};
      same(found.difference({...live.values}).toList(), [], 'round $round');
    }
    await store.close();
  },
  'both stores keep their contract': (folder) async {
    await checkContract(MemoryStore());
    await checkContract(await sqliteIn(folder));
    if (!Platform.isWindows) same(File('${folder.path}/a.db').statSync().modeString(), 'rw-------');
  },
  'a failed transaction of SQLite changes nothing': (folder) async {
    final sqlite = await FfiSqlite.open('${folder.path}/a.db');
    await sqlite.transaction([('CREATE TABLE t (a)', [])]);
    const insert = ('INSERT INTO t VALUES (?)', ['a']);
    await fails(sqlite.transaction([insert, ('WRONG', [])]), ErrorCode.storeFailed);
    same(await sqlite.query('SELECT * FROM t', []), <Object>[]);
    await sqlite.close();
  },
  'a deleted text leaves the files at once': (folder) async {
    final store = await sqliteIn(folder);
    await store.write({'a/1': 'secret', 'a/2': 'secret' * 5000, 'a/3': 'kept'});
    same(hasSecret(folder), true);
    await store.write({'a/1': 'edited', 'a/2': null});
    same(hasSecret(folder), false);
    await store.close();
  },
  'a crash before a commit leaves no text of the transaction': (folder) async {
    final sqlite = await FfiSqlite.open('${folder.path}/a.db');
    final store = SqliteStore(sqlite);
    await store.write({...rowsOf('deleted'), 'b/': 'kept'});
    await store.write(rowsOf(null));
    // With a tiny cache, SQLite writes pages to the file as it does during a commit.
    await sqlite.query('PRAGMA cache_size = 1', []);
    await sqlite.query('BEGIN', []);
    await sqlite.query('INSERT INTO ringset VALUES (?, NULL, ?)', ['a/1', 'secret' * 5000]);
    final crashed = folder.createTempSync();
    for (final name in ['a.db', 'a.db-journal']) {
      File('${folder.path}/$name').copySync('${crashed.path}/$name');
    }
    await store.close();
    await checkRecovery(crashed);
  },
  'a crash between a commit and the truncation of the file leaves no text': (folder) async {
    final (store, file) = (await sqliteIn(folder), File('${folder.path}/a.db'));
    await store.write({...rowsOf('secret'), 'b/': 'kept'});
    final before = file.readAsBytesSync();
    await store.write(rowsOf(null));
    await store.close();
    file.writeAsBytesSync(before.sublist(file.lengthSync()), mode: FileMode.append);
    await checkRecovery(folder);
  },
  'a file of an earlier version loses the texts in its free pages': (folder) async {
    final sqlite = await FfiSqlite.open('${folder.path}/a.db');
    final store = SqliteStore(sqlite);
    await store.write({...rowsOf('secret'), 'b/': 'kept'});
    for (final sql in ['PRAGMA auto_vacuum = NONE', 'VACUUM', 'PRAGMA secure_delete = OFF']) {
      await sqlite.query(sql, []);
    }
    await store.write(rowsOf(null));
    await store.close();
    await checkRecovery(folder);
  },
  'a store in use, of another program, or of a later version is refused': (folder) async {
    Future<RingsetClient> open() async => RingsetClient.open(
      server: Server.local(),
      store: await sqliteIn(folder),
      lockTimeout: Duration.zero,
    );
    await (await open()).close();
    final first = await open();
    await fails(open(), ErrorCode.dataLocked);
    await first.close();
    final store = await sqliteIn(folder);
    await store.write({'format/': '${migrations.length + 1}'});
    await store.close();
    await fails(open(), ErrorCode.formatTooNew);
    File('${folder.path}/a.db').writeAsStringSync('not a database' * 100);
    await fails(open(), ErrorCode.storeDamaged);
    await fails(FfiSqlite.open('${folder.path}/missing/a.db'), ErrorCode.storeFailed);
  },
  'each migration runs once, even after a failure of the next one': (_) async {
    final store = MemoryStore();
    Future<Map<String, String?>> count(Store store) async => {
      'n/${(await store.read('n/')).length}': '',
    };
    const failure = RingsetException(ErrorCode.storeFailed, '');
    await fails(migrate(store, [count, (_) => throw failure]), ErrorCode.storeFailed);
    await migrate(store, [count, count]);
    await migrate(store, [count, count]);
    same((await store.read('n/')).length, 2);
  },
  'a complete range equals the server, in any order of pages and events': (_) async {
    for (var seed = 0; seed < 300; seed++) {
      checkRandomHistory(Random(seed));
    }
  },
  'the store keeps its limits, and knows where its copies end': (_) async {
    final store = MemoryStore();
    const limits = StoreLimits(messagesPerConversation: 10, messageBytes: 30000);
    final replica = await Replica.open(store, limits);
    for (var session = 0; session < 20; session++) {
      await receive(replica, [
        for (var i = 1; i <= 25; i++) messageOf(i, 'x' * 500, session: '$session'),
      ]);
    }
    final rows = await store.read('message/');
    same([rows.length, (await store.read('history/')).length], [40, 4]);
    final again = await Replica.open(store, limits);
    final newest = await again.change(() => again.history(again.sessions.last));
    same([newest.completeFrom(null), newest.hasOlder(null), newest.count], [16, true, 10]);
  },
  'a failed write keeps neither the messages nor the position': (_) async {
    final store = FailingStore();
    final replica = await Replica.open(CodedStore(store), const StoreLimits());
    await receive(replica, [messageOf(1, 'a')]);
    store.isFull = true;
    await fails(receive(replica, [messageOf(2, 'b')]), ErrorCode.storeFailed);
    store.isFull = false;
    final history = await replica.change(() => replica.history('s'));
    same([replica.device.position, history.count], ['after 1', 1]);
  },
  'the outbox keeps its order without a network, and has a limit': (folder) async {
    final store = MemoryStore();
    Future<RingsetClient> open(String uid) => RingsetClient.open(
      server: Server.at(api: 'http://127.0.0.1:1'),
      store: store,
      tokens: TokenSource(uid, () async => 'token'),
    );
    var client = await open('ann');
    final chat = client.chat(const ConversationId.user('bob'));
    await Future.wait([for (var i = 0; i < 1000; i++) chat.send('$i')]);
    await fails(chat.send('too many'), ErrorCode.overloaded);
    await client.status.until((status) => status.state == ClientState.offline);
    await client.close();
    client = await open('ann');
    same(client.outbox.value.map((one) => one.text), [for (var i = 0; i < 1000; i++) '$i']);
    await client.close();
    client = await open('eve');
    same([client.outbox.value.length, (await store.read('outbox/')).length], [0, 0]);
    await client.close();
  },
  'conversations in a set that hangs or is down do not stop the others': (_) async {
    for (final (hangs, count) in [(true, 8), (false, 300)]) {
      final server = await HttpServer.bind(InternetAddress.loopbackIPv4, 0);
      final arrived = Completer<void>();
      var requests = 0;
      server.listen((request) async {
        final isHealthy = (await utf8.decodeStream(request)).contains('group/healthy');
        requests++;
        if (isHealthy && !arrived.isCompleted) arrived.complete();
        if (hangs) return;
        request.response
          ..statusCode = 503
          ..close().ignore();
      });
      final replica = await Replica.open(MemoryStore(), const StoreLimits());
      await replica.change(() => replica.device.uid = 'ann');
      final api = Server.at(api: 'http://127.0.0.1:${server.port}');
      final transport = Transport(PlatformHttp(null));
      final account = Account(api, transport, replica, TokenSource('ann', () async => 'token'));
      final sender = Sender(Calls(api, transport, account), replica, (_) {});
      for (final name in [for (var i = 0; i < count; i++) 'dead$i', 'healthy']) {
        await sender.add('group/$name', const Content(text: 'x'), null, []);
      }
      sender.isOnline = true;
      // A request that hangs times out after 15 s.
      await arrived.future.timeout(const Duration(seconds: 12));
      same(requests < count + 100, true, 'retries are paced');
      sender.isOnline = false;
      transport.network.cancel();
      transport.closing.cancel();
      await server.close(force: true);
    }
  },
  'closing is prompt, and leaves no timer or socket, while the server is frozen': (_) async {
    for (final scheme in ['http', 'https']) {
      final server = await ServerSocket.bind(InternetAddress.loopbackIPv4, 0);
      final (asked, ends, timers) = (Completer<void>(), <Future<void>>[], <Timer>[]);
      final sockets = <Socket>[];
      server.listen((socket) {
        sockets.add(socket);
        final reading = socket.listen((_) => asked.isCompleted ? null : asked.complete());
        ends.add(reading.asFuture<void>().onError((_, _) {}).whenComplete(socket.destroy));
      });
      Timer kept(Timer timer) => (timers..add(timer)).last;
      final watching = ZoneSpecification(
        createTimer: (_, parent, zone, time, run) => kept(parent.createTimer(zone, time, run)),
        createPeriodicTimer: (_, parent, zone, time, run) =>
            kept(parent.createPeriodicTimer(zone, time, run)),
      );
      Future<void> openAndClose() async {
        final client = await RingsetClient.open(
          server: Server('$scheme://127.0.0.1:${server.port}'),
          store: MemoryStore(),
          tokens: TokenSource('ann', () async => 'token'),
        );
        await client.chat(const ConversationId.user('bob')).send('hi');
        await asked.future;
        await client.close();
      }

      // The earliest timeout of a request is 15 s.
      const prompt = Duration(seconds: 5);
      await runZoned(openAndClose, zoneSpecification: watching).timeout(prompt);
      // `dart:io` cannot abort a TLS handshake.
      if (scheme == 'http') await Future.wait(ends).timeout(prompt);
      same(timers.where((timer) => timer.isActive).length, 0, 'timers of $scheme');
      for (final socket in sockets) {
        socket.destroy();
      }
      await server.close();
    }
  },
  'a sign-in is retried after the time that a proxy asks for': (_) async {
    final proxy = await HttpServer.bind(InternetAddress.loopbackIPv4, 0);
    final refusals = [(503, 0), (429, 1), (429, 30)];
    proxy.listen((request) {
      final (status, seconds) = refusals.removeAt(0);
      request.response
        ..statusCode = status
        ..headers.set('retry-after', seconds)
        ..close().ignore();
    });
    final server = Server('http://127.0.0.1:${proxy.port}');
    final client = await RingsetClient.open(server: server, store: MemoryStore());
    final clock = Stopwatch()..start();
    final error = await fails(client.signIn(user: 'ann'), ErrorCode.rateLimited);
    same([error.retryAfter?.inSeconds, clock.elapsedMilliseconds >= 1000], [30, true]);
    await client.close();
    await proxy.close();
  },
});
