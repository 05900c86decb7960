import 'dart:async';
import 'dart:convert';

import '../exception.dart';
import '../generated/error_code.dart';
import '../generated/types.dart';
import '../net/transport.dart';
import '../store/store.dart';
import 'device.dart';
import 'history.dart';
import 'outgoing.dart';
import 'table.dart';

export 'device.dart' show SignIn;

/// The bounds of a store. Open chats may exceed them until they are closed.
final class StoreLimits {
  /// Creates limits. Each must be at least 1.
  const StoreLimits({this.messagesPerConversation = 500, this.messageBytes = 64 << 20});

  /// The newest messages of each conversation that are kept.
  final int messagesPerConversation;

  /// The size of all messages. Above it, the conversations that were used least recently lose
  /// theirs.
  final int messageBytes;
}

/// The newest conversations that the list has. It equals the largest page of the server.
const conversationsMax = 1000;
const _profilesMax = 5000;

/// The number of closed conversations whose messages stay in memory.
const _loadedMax = 20;

/// A profile, or null for a user without one, and the time at which it was read.
typedef KnownProfile = ({Profile? profile, int readAtMs});

/// Everything that the device keeps. It changes only in [change], which is one transaction.
final class Replica {
  Replica._(this._store, this._limits);

  /// Reads a store. Throws STORE_FAILED, STORE_DAMAGED, DATA_LOCKED and FORMAT_TOO_NEW.
  static Future<Replica> open(Store store, StoreLimits limits) async {
    if (limits.messagesPerConversation < 1 || limits.messageBytes < 1) {
      throw invalidArgument('each of the `limits` must be at least 1');
    }
    await migrate(store, migrations);
    final replica = Replica._(store, limits);
    await replica._load();
    return replica;
  }

  final Store _store;
  final StoreLimits _limits;
  final Changes _changes = {};
  final _histories = <String, History>{};

  /// The histories with messages in memory, the one that was used longest ago first.
  final _loaded = <History>{};
  final _touched = <History>{};
  String _storedDevice = '';
  Future<void> _last = Future.value();
  bool _isBroken = false;
  bool _isClosed = false;

  /// The identity and the position.
  late Device device;

  /// Called after each transaction, with the conversations whose histories may have changed.
  void Function(Set<String> sessions) onCommit = (_) {};

  /// By session.
  late final conversations = Table<Conversation>(
    'conversation/',
    _changes,
    (one) => jsonEncode(one.toJson()),
    (text) => Conversation.fromJson(jsonDecode(text) as Json),
  );

  /// By a number that rises with each message.
  late final outbox = Table<Outgoing>('outbox/', _changes, encodeOutgoing, decodeOutgoing);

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

  /// The sessions that have a history.
  List<String> get sessions => _histories.keys.toList();

  /// The history of an open chat.
  History? loadedHistory(String session) =>
      _histories[session]?.isLoaded == true ? _histories[session] : null;

  /// Runs [edit] after all earlier ones, and stores its changes together. If that fails, the memory
  /// returns to the stored state.
  Future<T> change<T>(FutureOr<T> Function() edit) {
    final result = _last.then((_) => _commit(edit));
    _last = result.then((_) {}, onError: (Object _) {});
    return result;
  }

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

  /// Deletes what the server has given to the device, and begins a new device. Only for an edit.
  Future<void> clearReceived() async {
    await clearMessages();
    conversations.removeWhere((_, _) => true);
    profiles.removeWhere((_, _) => true);
    outbox.removeWhere((_, one) => one.msgid != null);
    device
      ..name = randomName()
      ..position = null
      ..isListOutdated = true;
  }

  /// Makes it the store of this user, or of none. Only for an edit.
  Future<void> claim(String uid) async {
    if (uid == device.uid) return;
    await clearReceived();
    outbox.removeWhere((_, _) => true);
    device
      ..uid = uid
      ..signIn = null;
  }

  /// Waits for the transactions that have begun, and closes the store.
  Future<void> close() async {
    _last = _last.then((_) => _isClosed = true);
    await _last;
    await _store.close();
  }

  Future<T> _commit<T>(FutureOr<T> Function() edit) async {
    if (_isClosed) throw const RingsetException(ErrorCode.clientClosed, 'the client is closed');
    if (_isBroken) await _load();
    final T result;
    try {
      result = await edit();
      await _keepLimits();
      _noteSummaries();
      if (_changes.isNotEmpty) await _store.write(Map.of(_changes));
    } catch (_) {
      _isBroken = _changes.isNotEmpty || _touched.isNotEmpty || device.encode() != _storedDevice;
      // The next change tries again if the store cannot be read either.
      if (_isBroken) await _load().onError<RingsetException>((_, _) {});
      rethrow;
    }
    final sessions = {for (final history in _touched) history.session};
    _storedDevice = device.encode();
    _changes.clear();
    _touched.clear();
    for (final history in _loaded.toList().reversed.skip(_loadedMax)) {
      if (!(history..unload()).isLoaded) _loaded.remove(history);
    }
    onCommit(sessions);
    return result;
  }

  Future<void> _keepLimits() async {
    conversations.keep(conversationsMax, rankOf);
    profiles.keep(_profilesMax, (known) => known.readAtMs);
    if (_touched.isEmpty) return;
    for (final history in _touched) {
      if (history.openCount == 0 && history.isVolatile) history.clear();
      if (history.openCount == 0) history.shownCount = 0;
      history.trim(history.shownCount + _limits.messagesPerConversation);
    }
    var sizeBytes = _histories.values.fold(0, (sum, history) => sum + history.sizeBytes);
    if (sizeBytes <= _limits.messageBytes) return;
    final closed = _histories.values.where((history) => history.openCount == 0).toList()
      ..sort((a, b) => a.usedAtMs.compareTo(b.usedAtMs));
    for (final oldest in closed) {
      if (sizeBytes <= _limits.messageBytes) break;
      sizeBytes -= oldest.sizeBytes;
      (await history(oldest.session)).clear();
    }
  }

  void _noteSummaries() {
    for (final history in _touched) {
      _changes['history/${history.session}'] = history.isBlank ? null : history.summary;
      if (!history.isBlank || history.openCount > 0) continue;
      _histories.remove(history.session);
      _loaded.remove(history);
    }
    final encoded = device.encode();
    if (encoded != _storedDevice) _changes['device/'] = encoded;
  }

  Future<void> _load() async {
    try {
      await _read();
    } on RingsetException {
      rethrow;
    } catch (error) {
      throw RingsetException(ErrorCode.storeDamaged, 'the store is damaged: $error', cause: error);
    }
  }

  Future<void> _read() async {
    _changes.clear();
    _touched.clear();
    _storedDevice = (await _store.read('device/')).firstOrNull?.$2 ?? '';
    device = _storedDevice.isEmpty ? Device() : Device.decode(_storedDevice);
    for (final table in [conversations, outbox, reads, profiles]) {
      await table.load(_store);
    }
    final stored = {
      for (final (key, summary) in await _store.read('history/'))
        if (key.substring('history/'.length) case final session)
          session: History.decode(session, _changes, summary),
    };
    final open = _histories.values.where((history) => history.openCount > 0).toList();
    for (final History(:session, :openCount, :shownCount) in open) {
      final history = stored[session] ??= History(session, _changes);
      await history.load(_store);
      history
        ..openCount = openCount
        ..shownCount = shownCount;
    }
    _loaded.clear();
    _histories
      ..clear()
      ..addAll(stored);
    _isBroken = false;
  }
}

/// The list has the conversation with the highest rank first.
int rankOf(Conversation one) => one.atMs + (one.settings.pinned == true ? 1 << 52 : 0);
