import 'dart:async';
import 'dart:convert';
import 'dart:math';
import 'dart:typed_data';

import '../clock.dart';
import '../exception.dart';
import '../generated/error_code.dart';
import '../generated/types.dart';
import '../live.dart';
import '../net/transport.dart';
import '../store/store.dart';
import '../value.dart';
import 'device.dart';
import 'history.dart';
import 'lost.dart';
import 'outgoing.dart';
import 'repair.dart';
import 'table.dart';

export 'device.dart' show SignIn;

/// The bounds of a store. Open chats may exceed them until they are closed.
final class StoreLimits with Value {
  /// Creates limits. Each must be at least 1.
  const StoreLimits({
    this.messagesPerConversation = 500,
    this.messageBytes = 64 << 20,
    this.uploadBytes = 100 << 20,
  });

  /// The newest messages of each conversation that are kept.
  final int messagesPerConversation;

  /// The size of all messages. Above it, the conversations that were used least recently lose
  /// theirs.
  final int messageBytes;

  /// The size of all files that wait in the outbox.
  final int uploadBytes;

  @override
  Map<String, Object?> get properties => {
    'messagesPerConversation': messagesPerConversation,
    'messageBytes': messageBytes,
    'uploadBytes': uploadBytes,
  };
}

/// The newest conversations that the list has. It equals the largest page of the server.
const conversationsMax = 1000;
const _profilesMax = 5000;

/// The number of closed conversations whose messages stay in memory.
const _loadedMax = 20;

/// A profile, or null for a user without one, and the time at which it was read.
typedef KnownProfile = ({Profile? profile, int readAtMs});

/// Everything that the device keeps. It changes only in [change], which is one transaction.
///
/// Each transaction first takes the lock of the store, and reads the store again if another isolate
/// has written it. One that finds the store damaged repairs it, and then runs again.
final class Replica {
  Replica._(this._store, this.limits, this._lockTimeout);

  /// Reads a store. Throws STORE_FAILED, STORE_DAMAGED, DATA_LOCKED and FORMAT_TOO_NEW.
  static Future<Replica> open(
    Store store,
    StoreLimits limits, {
    Duration lockTimeout = Duration.zero,
  }) async {
    if (limits.messagesPerConversation < 1 || limits.messageBytes < 1 || limits.uploadBytes < 1) {
      throw invalidArgument('each of the `limits` must be at least 1');
    }
    final replica = Replica._(CodedStore(store), limits, lockTimeout);
    // The first transaction stores the name of a new device before the server learns it.
    await replica.change(() {});
    return replica;
  }

  /// The bounds of the store.
  final StoreLimits limits;

  /// What the last repair has lost.
  final damage = LiveValue<StoreDamage?>(null);

  final DurableStore _store;
  final Duration _lockTimeout;
  final Changes _changes = {};
  final _histories = <String, History>{};

  /// The histories with messages in memory, the one that was used longest ago first.
  final _loaded = <History>{};
  final _touched = <History>{};

  /// The open conversations that were read again since the last call of [onCommit].
  final _reloaded = <String>{};

  /// The stored rows with [vitalPrefixes], for a repair; null while they are unknown.
  Map<String, String>? _vital;
  Future<void> _last = Future.value();

  /// The server that this client talks to; null before [bind].
  String? _server;

  /// Whether the memory may differ from the store.
  bool _isStale = true;
  bool _hasLock = false;
  bool _isShared = false;
  bool _isClosed = false;

  /// The identity and the position.
  late Device device;

  /// Called after each transaction, with the conversations whose histories may have changed.
  void Function(Set<String> sessions) onCommit = (_) {};

  /// Called after a repair, which has deleted the copies and the position.
  void Function() onRepair = () {};

  /// By session.
  late final conversations = Table<Conversation>(
    'conversation/',
    _changes,
    (one) => jsonEncode(one.toJson()),
    (text) => Conversation.fromJson(jsonDecode(text) as Json),
  );

  /// By a number that rises with each message.
  late final outbox = Table<Outgoing>(
    'outbox/',
    _changes,
    (one) => encodeOutgoing(one, device),
    decodeOutgoing,
    onRemove: (key, one) {
      for (final (index, file) in one.uploads.indexed) {
        _changes.addAll({for (final part in uploadKeys(key, index, file)) part: null});
      }
    },
  );

  /// The read cursors that the server does not have yet, by `ROOT SESSION`. The root of the main
  /// timeline is 0.
  late final reads = Table<int>('read/', _changes, (msgid) => '$msgid', int.parse);

  /// By uid.
  late final profiles = Table<KnownProfile>(
    'profile/',
    _changes,
    (known) => jsonEncode([known.profile?.toJson(), known.readAtMs]),
    (text) {
      final [json, readAtMs] = jsonDecode(text) as List<Object?>;
      final profile = json == null ? null : Profile.fromJson(json as Json);
      return (profile: profile, readAtMs: readAtMs as int);
    },
  );

  /// By session, and the time of the newest copy.
  late final lost = Table<LostCopies>('lost/', _changes, encodeLost, decodeLost);

  /// Deletes the copies from before a reset for which [test] is true. Only for an edit.
  void deleteLost(bool Function(Message) test) {
    for (final MapEntry(:key, value: (:isChecked, :messages)) in lost.rows.entries.toList()) {
      if (!messages.any(test)) continue;
      final kept = messages.where((one) => !test(one)).toList();
      lost[key] = kept.isEmpty ? null : (isChecked: isChecked, messages: kept);
    }
  }

  /// The sessions that have a history.
  List<String> get sessions => _histories.keys.toList();

  /// The history of an open chat.
  History? loadedHistory(String session) =>
      _histories[session]?.isLoaded == true ? _histories[session] : null;

  /// Runs [edit] after all earlier ones, and stores its changes together. If that fails, the memory
  /// returns to the stored state.
  Future<T> change<T>(FutureOr<T> Function() edit) => _inTurn(() async {
    try {
      return await _commit(edit);
    } catch (error) {
      if (!isDamage(error)) rethrow;
      _isStale = true;
      final lost = await repair(_store, _vital);
      await _commit(() {});
      damage.value = lost;
      onRepair();
      return await _commit(edit);
    }
  });

  /// Whether the lock is released after each transaction, so that another isolate can take it.
  set isShared(bool isShared) {
    _isShared = isShared;
    if (isShared) _inTurn(() async {}).ignore();
  }

  /// Reads the store again if another isolate has written it. Throws DATA_LOCKED while one uses it.
  Future<void> refresh() async {
    if (await _inTurn(() async => _isStale || await _store.hasChanged())) await change(() {});
  }

  /// The time of the server, as far as the device can tell.
  int get serverNowMs => wallMs() - device.clockLeadMs;

  /// When the next timer of a message ends. The first transaction after that deletes the message.
  int? get nextExpiryMs => [
    for (final history in _histories.values) ...history.expiries,
    for (final one in conversations.rows.values) ?one.latest?.disappearsAtMs,
    for (final copies in lost.rows.values)
      for (final message in copies.messages) ?message.disappearsAtMs,
  ].fold<int?>(null, (first, atMs) => min(first ?? atMs, atMs));

  /// Stores the content of a file under its [uploadKeys]. Only for an edit.
  void putUpload(List<String> keys, Uint8List bytes) {
    for (final (part, key) in keys.indexed) {
      final start = part * uploadPartBytes;
      _changes[key] = base64Encode(
        Uint8List.sublistView(bytes, start, min(start + uploadPartBytes, bytes.length)),
      );
    }
  }

  /// The parts of a stored file. Throws FILE_NOT_FOUND if it is damaged. Only for an edit.
  Future<List<Uint8List>> readUpload(List<String> keys) async {
    const lost = RingsetException(ErrorCode.fileNotFound, 'the store has lost the file');
    try {
      return [
        for (final key in keys)
          base64Decode((await _store.read(key)).firstOrNull?.$2 ?? (throw lost)),
      ];
    } on FormatException {
      throw lost;
    }
  }

  /// Deletes all data of the user, unless [isWanted] says no. The store then belongs to [uid].
  Future<void> erase(String uid, bool Function() isWanted) => _inTurn(() async {
    try {
      await _commit(() async {
        if (!isWanted()) return;
        await claim('');
        device.uid = uid;
      });
    } on RingsetException catch (error) {
      // A transaction needs an intact file, and room for its journal. Emptying the file does not.
      const refusals = [ErrorCode.dataLocked, ErrorCode.storeOfOtherServer];
      if (refusals.contains(error.code) || !isWanted()) rethrow;
      final blank = Device()
        ..key = device.key
        ..server = device.server
        ..uid = uid;
      _isStale = true;
      await _store.reset({...blankEntries, 'device/': blank.encode()});
      await _commit(() {});
    }
  });

  /// The history of a conversation, for a change. Only an edit may call this.
  Future<History> history(String session) async {
    final history = _histories[session] ??= History(session, _changes);
    await history.load(_store);
    _touched.add(history);
    _loaded
      ..remove(history)
      ..add(history);
    return history;
  }

  /// Deletes all copies of messages, and the read cursors that name them. Only for an edit.
  Future<void> clearMessages() async {
    for (final session in sessions) {
      (await history(session)).clear();
    }
    reads.removeWhere((_, _) => true);
  }

  /// Makes it the store of this user, or of none. Only for an edit.
  Future<void> claim(String uid) async {
    if (uid == device.uid) return;
    await clearMessages();
    for (final table in <Table<Object>>[conversations, profiles, outbox, lost]) {
      table.removeWhere((_, _) => true);
    }
    device
      ..forgetPosition()
      ..uid = uid
      ..signIn = null;
  }

  /// Makes it the store of [server]. Throws STORE_OF_OTHER_SERVER. Only for an edit.
  ///
  /// Addresses identify a server: any server could claim a cluster id, and a restore changes it.
  void bind(Server server, List<Server> movedFrom) {
    String nameOf(Server one) => {?one.entry, one.api}.join(' ');
    final owner = device.server;
    _server = nameOf(server);
    if (owner == _server) return;
    final isUsed = device.signIn != null || device.position != null || outbox.rows.isNotEmpty;
    if (owner != null && !movedFrom.map(nameOf).contains(owner)) {
      if (isUsed) throw _belongsTo(owner);
      // The former server recognizes the device by its key.
      device.key = Device().key;
    }
    device.server = nameOf(server);
    // Each row of the outbox names the server too.
    Map.of(outbox.rows).forEach((key, one) => outbox[key] = one);
  }

  /// Waits for the transactions that have begun, and closes the store.
  Future<void> close() async {
    _last = _last.then((_) => _isClosed = true);
    await _last;
    damage.close();
    await _store.close();
  }

  Future<T> _inTurn<T>(Future<T> Function() work) {
    final result = _last.then((_) async {
      if (_isClosed) throw const RingsetException(ErrorCode.clientClosed, 'the client is closed');
      try {
        return await work();
      } finally {
        if (_isShared && _hasLock) {
          _hasLock = false;
          // The result of the transaction stands. The next one tries to release the lock again.
          await _store.release().onError<RingsetException>((_, _) {});
        }
      }
    });
    _last = result.then((_) {}, onError: (Object _) {});
    return result;
  }

  Future<void> _lock() async {
    if (_hasLock) return;
    if (await whenUnlocked(_store.acquire, _lockTimeout)) {
      _isStale = true;
      _vital = null;
    }
    _hasLock = true;
  }

  Future<T> _commit<T>(FutureOr<T> Function() edit) async {
    await _lock();
    if (_isStale) {
      await _load();
      await _write(() {});
    }
    return _write(edit);
  }

  Future<T> _write<T>(FutureOr<T> Function() edit) async {
    final T result;
    try {
      result = await edit();
      await _expire();
      await _keepLimits();
      _noteSummaries();
      if (_changes.isNotEmpty) await _store.write(Map.of(_changes));
    } catch (error) {
      _isStale =
          _changes.isNotEmpty || _touched.isNotEmpty || device.encode() != _vital!['device/'];
      // The next change tries again if the store cannot be read either.
      if (_isStale && !isDamage(error)) await _load().onError<RingsetException>((_, _) {});
      rethrow;
    }
    final sessions = {..._reloaded, for (final history in _touched) history.session};
    _reloaded.clear();
    for (final MapEntry(:key, :value) in _changes.entries) {
      if (!vitalPrefixes.any(key.startsWith)) continue;
      value == null ? _vital!.remove(key) : _vital![key] = value;
    }
    _changes.clear();
    _touched.clear();
    for (final history in _loaded.toList().reversed.skip(_loadedMax)) {
      if (!(history..unload()).isLoaded) _loaded.remove(history);
    }
    onCommit(sessions);
    return result;
  }

  Future<void> _expire() async {
    final nowMs = serverNowMs;
    bool isOver(int? atMs) => atMs != null && atMs <= nowMs;
    deleteLost((message) => isOver(message.disappearsAtMs));
    for (final due in _histories.values.where((one) => one.expiries.any(isOver)).toList()) {
      (await history(due.session)).expire(nowMs);
    }
    for (final one in conversations.rows.values.toList()) {
      if (!isOver(one.latest?.disappearsAtMs)) continue;
      conversations[one.session] = Conversation.fromJson({...one.toJson(), 'latest': null});
    }
  }

  Future<void> _keepLimits() async {
    conversations.keep(conversationsMax, rankOf);
    lost.keep(conversationsMax, (copies) => copies.messages.last.atMs);
    profiles.keep(_profilesMax, (known) => known.readAtMs);
    if (_touched.isEmpty) return;
    for (final history in _touched) {
      if (history.chats.isEmpty && history.isVolatile) history.clear();
      if (history.chats.isEmpty) history.shownCount = 0;
      history.trim(history.shownCount + limits.messagesPerConversation);
    }
    var sizeBytes = _histories.values.fold(0, (sum, history) => sum + history.sizeBytes);
    if (sizeBytes <= limits.messageBytes) return;
    final closed = _histories.values.where((history) => history.chats.isEmpty).toList()
      ..sort((a, b) => a.usedAtMs.compareTo(b.usedAtMs));
    for (final oldest in closed) {
      if (sizeBytes <= limits.messageBytes) break;
      sizeBytes -= oldest.sizeBytes;
      (await history(oldest.session)).clear();
    }
  }

  void _noteSummaries() {
    for (final history in _touched) {
      _changes['history/${history.session}'] = history.isBlank ? null : history.summary;
      if (!history.isBlank || history.chats.isNotEmpty) continue;
      _histories.remove(history.session);
      _loaded.remove(history);
    }
    device.outboxCount = outbox.rows.length;
    final encoded = device.encode();
    if (encoded != _vital!['device/']) _changes['device/'] = encoded;
  }

  Future<void> _load() async {
    _changes.clear();
    _touched.clear();
    await migrate(_store, migrations);
    final vital = {
      for (final prefix in vitalPrefixes)
        for (final (key, value) in await _store.read(prefix)) key: value,
    };
    final text = vital['device/'];
    final found = vital.isEmpty ? Device() : decoded(() => Device.decode(text!));
    // Another client may have given the store to another server while this one was paused.
    final owner = found.server ??= _server;
    if (_server != null && owner != _server) throw _belongsTo(owner!);
    device = found;
    for (final table in [conversations, outbox, reads, profiles, lost]) {
      await table.load(_store);
    }
    final stored = {
      for (final (key, summary) in await _store.read('history/'))
        if (key.substring('history/'.length) case final session)
          session: decoded(() => History.decode(session, _changes, summary)),
    };
    final open = _histories.values.where((history) => history.chats.isNotEmpty).toList();
    for (final History(:session, :chats, :shownCount) in open) {
      final history = stored[session] ??= History(session, _changes);
      await history.load(_store);
      _reloaded.add(session);
      history
        ..chats.addAll(chats)
        ..shownCount = shownCount;
    }
    _loaded.clear();
    _histories
      ..clear()
      ..addAll(stored);
    _vital = vital;
    _isStale = false;
  }
}

RingsetException _belongsTo(String owner) =>
    RingsetException(ErrorCode.storeOfOtherServer, 'this store belongs to $owner');

/// The list has the conversation with the highest rank first.
int rankOf(Conversation one) => one.atMs + (one.settings.pinned == true ? idLimit : 0);
