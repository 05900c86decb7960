import 'dart:async';
import 'dart:convert';

import 'chat.dart';
import 'client.dart';
import 'conversation_id.dart';
import 'events.dart';
import 'exception.dart';
import 'generated/api.dart';
import 'generated/error_code.dart';
import 'generated/types.dart';
import 'live.dart';
import 'net/account.dart';
import 'net/calls.dart';
import 'net/transport.dart';
import 'people.dart';
import 'push.dart';
import 'receiver.dart';
import 'replica/outgoing.dart';
import 'replica/repair.dart';
import 'replica/replica.dart';
import 'sender.dart';
import 'status.dart';

/// The groups whose messages a passive device can ask for.
const _shownMax = 32;

/// Changes of the interests within this time replace the waiting call once.
const _interestsDelay = Duration(milliseconds: 100);

/// Profiles that are not watched are read again after these times.
const _listedProfileAge = Duration(days: 7);
const _shownProfileAge = Duration(hours: 1);

/// Timers stand still while a phone sleeps, so the wall clock is read at least this often.
const _expiryInterval = Duration(seconds: 1);

/// How often a paused client checks whether another isolate has written its store.
const _watchInterval = Duration(seconds: 1);

/// Connects the parts of a client, and publishes what each transaction has changed.
final class OpenClient implements RingsetClient, ReceiverListener, ChatHost {
  /// Starts to connect if the replica has a sign-in.
  OpenClient(Server server, Transport transport, this.replica, this._tokens, this._deviceClass)
    : calls = Calls(server, transport, Account(server, transport, replica, _tokens)) {
    replica.onCommit = _publish;
    replica.onRepair = _onRepair;
    _publish(const {});
    resume();
  }

  final TokenSource? _tokens;
  final String _deviceClass;
  final _events = StreamController<ClientEvent>.broadcast();

  /// The one that was opened last comes last.
  final _chats = <OpenChat>[];

  /// The users of the last event `presence`. The server repeats it only after a change.
  Set<String> _present = const {};
  Receiver? _receiver;
  String _poller = randomName();
  Timer? _interestsTimer;
  Timer? _expiryTimer;
  Timer? _watchTimer;

  /// Emits after each transaction and each change of the status.
  final _progress = StreamController<void>.broadcast();

  /// The user whose chats are open.
  String _shownUid = '';
  bool _isPaused = false;

  /// Rises with each sign-in and sign-out, so that only the latest one takes effect.
  int _signInCalls = 0;
  Future<void>? _closing;

  @override
  final Replica replica;

  @override
  final Calls calls;

  @override
  late final sender = Sender(calls, replica, _emit);

  @override
  final LiveValue<Status> status = LiveValue((state: ClientState.signedOut, error: null));

  @override
  final LiveValue<List<Conversation>> conversations = LiveValue(const []);

  @override
  final LiveValue<List<Outgoing>> outbox = LiveValue(const []);

  @override
  final LiveValue<List<Message>> lostMessages = LiveValue(const []);

  @override
  late final KnownPeople people = KnownPeople(calls, replica, _onInterests);

  @override
  late final push = Push(calls, replica);

  @override
  late final api = Api(calls.api);

  @override
  String get uid => replica.device.uid;

  @override
  bool get isSignedIn => calls.account.isSignedIn;

  @override
  bool get isOnline => status.value.state == ClientState.online;

  @override
  bool get isConnecting => status.value.state == ClientState.connecting;

  @override
  Live<StoreDamage?> get storeDamage => replica.damage;

  @override
  Stream<ClientEvent> get events => _events.stream;

  @override
  Future<void> signIn({String? user, String? password, String? credential, String? deviceName}) =>
      _begin(
        () => calls.account.logIn({
          'user': ?user,
          'password': ?password,
          'credential': ?credential,
          'deviceName': ?deviceName,
        }),
      );

  @override
  Future<void> signInWithCode(String ticket, String code) =>
      _begin(() => calls.account.prove(ticket, code));

  @override
  Future<void> signInWithRenewal(String renewal) => _begin(() => calls.account.redeem(renewal));

  Future<void> _begin(Future<(String, SignIn)> Function() exchange) async {
    if (_tokens != null) throw invalidArgument('a client with `tokens` has no sign-in');
    _checkOpen();
    final call = ++_signInCalls;
    final (user, signIn) = await exchange();
    if (call != _signInCalls) {
      calls.account.logOut(signIn).ignore();
      throw const RingsetException(ErrorCode.cancelled, 'a later call has replaced this sign-in');
    }
    final earlier = replica.device.signIn;
    _stop(ClientState.connecting);
    if (user != uid) _closeChats();
    try {
      await replica.change(() async {
        await replica.claim(user);
        replica.bind(calls.server, const []);
        replica.device
          ..signIn = signIn
          ..isExpired = false;
      });
    } finally {
      _start();
    }
    // Its push subscription would show the messages of the earlier user on this device.
    if (earlier != null) calls.account.logOut(earlier).ignore();
  }

  @override
  Future<bool> signOut() async {
    _signInCalls++;
    _stop(ClientState.signedOut);
    _closeChats();
    var signIn = replica.device.signIn;
    try {
      await replica.erase('', () {
        // An earlier transaction may have stored another sign-in.
        signIn = replica.device.signIn ?? signIn;
        return true;
      });
    } catch (_) {
      // A secret that cannot be deleted must at least become useless.
      await _logOut(signIn);
      rethrow;
    }
    if (!isSignedIn) _stop(ClientState.signedOut);
    return _logOut(signIn);
  }

  Future<bool> _logOut(SignIn? signIn) async =>
      signIn == null ||
      await calls.transport
          .retried(() => calls.account.logOut(signIn))
          .then((_) => true, onError: (Object error) => isRefusedSecret(coded(error)));

  @override
  Chat chat(ConversationId id, {int? thread, int? around}) {
    _checkOpen();
    if (uid.isEmpty) throw notSignedIn;
    final chat = OpenChat(this, sessionOf(uid, id), thread, around);
    _chats.add(chat);
    _onInterests();
    return chat;
  }

  @override
  Future<void> retry(Outgoing outgoing) => sender.retry(outgoing);

  @override
  Future<bool> discard(Outgoing outgoing) => sender.discard(outgoing);

  @override
  Future<Object?> request(
    String name, {
    Object? data,
    String? key,
    Duration timeout = const Duration(seconds: 10),
  }) async {
    if (key != null && !RegExp(r'^[ -~]{1,255}$').hasMatch(key)) {
      throw invalidArgument('a key must be 1 to 255 ASCII characters');
    }
    final clock = Stopwatch()..start();
    Future<Object?> attempt() => calls.attempt(
      'request',
      {
        'device': replica.device.name,
        'name': name,
        'data': data,
        'timeoutMs': (timeout - clock.elapsed).inMilliseconds.clamp(1, 60000),
      },
      (json) => json['result'],
      key: key,
      timeout: timeout - clock.elapsed + const Duration(seconds: 5),
    );
    try {
      return await calls.transport.retried(attempt, isIdempotent: key != null, time: timeout);
    } on JsonUnsupportedObjectError catch (error) {
      throw invalidArgument('the data is not JSON: ${error.unsupportedObject}');
    }
  }

  @override
  void pause() {
    _isPaused = true;
    if (_receiver != null) _stop(ClientState.paused);
    replica.isShared = true;
    _watchStore();
  }

  /// Another isolate may store messages with timers, or erase the store after a revocation.
  void _watchStore() {
    _watchTimer?.cancel();
    if (!_isPaused || _closing != null) return;
    _watchTimer = Timer(_watchInterval, () async {
      // The next check tries again.
      await replica.refresh().onError<RingsetException>((_, _) {});
      if (_isPaused && isSignedIn == (status.value.state == ClientState.signedOut)) _start();
      _watchStore();
    });
  }

  @override
  void resume({bool takeOver = false}) {
    final wasPaused = _isPaused;
    replica.isShared = _isPaused = false;
    _watchTimer?.cancel();
    calls.transport.reconnect();
    // This deletes expired messages, and reads what another isolate has stored.
    replica.change(() {}).ignore();
    if (status.value.error?.code == ErrorCode.deviceReplaced && !takeOver) return;
    // The server refuses the name of a poller that another one has replaced.
    if (wasPaused || status.value.state == ClientState.stopped) _poller = randomName();
    _start();
  }

  @override
  Future<void> synchronize({Duration timeout = const Duration(seconds: 25)}) async {
    _checkOpen();
    final done = Completer<RingsetException?>();
    void end(RingsetException? error) => done.isCompleted ? null : done.complete(error);
    void check([void _]) => switch (status.value.state) {
      ClientState.online when sender.isIdle => end(null),
      ClientState.paused => end(cancelled),
      ClientState.stopped || ClientState.signedOut => end(status.value.error ?? notSignedIn),
      _ => null,
    };
    final timer = Timer(timeout, () {
      const text = 'the client has not caught up in time';
      end(RingsetException(ErrorCode.timeout, text, mayRetry: true, cause: status.value.error));
    });
    // Messages that are still being stored count too.
    StreamSubscription<void>? listening;
    try {
      await Future.any([replica.change(() {}), done.future]);
      listening = _progress.stream.listen(check);
      check();
      if (await done.future case final error?) throw error;
    } finally {
      timer.cancel();
      await listening?.cancel();
    }
  }

  @override
  Future<void> close() => _closing ??= _close();

  Future<void> _close() async {
    _closeChats();
    _stop(ClientState.paused);
    _interestsTimer?.cancel();
    _expiryTimer?.cancel();
    _watchTimer?.cancel();
    calls.transport.close();
    await replica.close();
    for (final live in [status, conversations, outbox, people.profiles, people.online]) {
      live.close();
    }
    lostMessages.close();
    unawaited(_events.close());
  }

  @override
  Future<void> discardLostMessages() =>
      replica.change(() => replica.lost.removeWhere((_, copies) => copies.isChecked));

  void _checkOpen() {
    if (_closing == null) return;
    throw const RingsetException(ErrorCode.clientClosed, 'the client is closed');
  }

  void _start() {
    if (_closing != null) return;
    if (!isSignedIn) {
      if (replica.device.signIn != null && !_isPaused) unawaited(_checkExpired());
      return _stop(ClientState.signedOut, status.value.error);
    }
    _stop(_isPaused ? ClientState.paused : ClientState.connecting);
    if (!_isPaused) _receiver = Receiver(calls, replica, this, _deviceClass, _poller);
  }

  void _stop(ClientState state, [RingsetException? error]) {
    _receiver?.stop();
    _receiver = null;
    _setStatus(state, error);
  }

  void _setStatus(ClientState state, RingsetException? error) {
    final wasOnline = isOnline;
    status.value = (state: state, error: error);
    sender.isOnline = _receiver?.maySend ?? false;
    _progress.add(null);
    if (isOnline && !wasOnline) {
      _needListedProfiles();
      for (final chat in _chats) {
        chat.retryLoading();
      }
    } else if (!isOnline && !isConnecting) {
      for (final chat in _chats) {
        chat.publish();
      }
    }
    _publishPresence();
  }

  @override
  void onStatus(ClientState state, [RingsetException? error]) {
    if (state != ClientState.stopped) return _setStatus(state, error);
    _stop(ClientState.connecting, error);
    unawaited(_end(error!));
  }

  /// An expired sign-in keeps the data. A revoked one must leave none on a lost device.
  Future<void> _end(RingsetException error) async {
    final signIn = replica.device.signIn;
    bool isSame() => replica.device.signIn == signIn;
    final stored = isRevocation(error)
        ? replica.erase(_tokens == null ? '' : uid, isSame)
        : replica.change<void>(
            () => replica.device.isExpired |= isRefusedSecret(error) && isSame(),
          );
    // If the store fails, the server repeats its answer at the next start.
    await stored.onError<RingsetException>((_, _) {});
    // The application may have signed in, resumed or closed the client meanwhile.
    if (_receiver != null || _closing != null) return;
    _setStatus(isSignedIn ? ClientState.stopped : ClientState.signedOut, error);
  }

  /// Asks whether a sign-in that has expired was revoked since, as that of a lost phone would be.
  Future<void> _checkExpired() async {
    try {
      await calls.account.renew();
      _start();
    } on RingsetException catch (error) {
      if (isRefusedSecret(error) || isRevocation(error)) await _end(error);
    }
  }

  /// An answer to the former position must not be stored.
  void _onRepair() {
    _emit(const HistoryReset());
    if (_receiver != null) _start();
  }

  void _publishPresence() {
    final watch = interests.watch;
    final online = isOnline ? _present.where(watch.contains).toSet() : <String>{};
    final shown = people.online.value;
    if (online.length == shown.length && online.containsAll(shown)) return;
    people.online.value = Set.unmodifiable(online);
  }

  @override
  void onAnswer(SyncResponse answer, List<ClientEvent> events) {
    for (final event in answer.events) {
      if (event.type == 'presence') _present = event.uids.toSet();
      for (final chat in _chats.where((chat) => chat.session == event.session)) {
        if (event.type == 'typing') chat.onTyping(event.from, event.typing == true);
        if (event.type == 'message') chat.onTyping(event.from, false);
        if (event.type == 'read') chat.onReceipt(event.from, event.target ?? 0);
        if (event.type == 'message') chat.onWritten(event.from);
        if (event.action == 'leave' || event.action == 'remove') chat.onLeft(event.uids);
        if (event.type == 'group' && event.uids.contains(uid)) chat.retryLoading();
      }
    }
    events.forEach(_emit);
  }

  @override
  Interests get interests {
    final newestFirst = _chats.reversed;
    final watch = {...newestFirst.map((chat) => chat.peer).nonNulls, ...people.watched};
    final shown = {...newestFirst.map((chat) => chat.session).where(isGroup)};
    return (
      watch: watch.take(watchedMax).toList()..sort(),
      watchGroups: people.watchedGroups,
      shown: shown.take(_shownMax).toList()..sort(),
    );
  }

  void _onInterests() {
    if (_closing != null || _interestsTimer?.isActive == true) return;
    _interestsTimer = Timer(_interestsDelay, () => _receiver?.checkInterests());
  }

  @override
  void onClosed(OpenChat chat) {
    _chats.remove(chat);
    _onInterests();
  }

  /// A screen that is still shown must not keep the texts of this user.
  void _closeChats() {
    for (final chat in _chats.toList()) {
      chat.snapshots.value = const ChatSnapshot(hasOlder: false, isLoading: false);
      chat.close();
    }
  }

  @override
  void needProfiles(Iterable<String> uids) => people.need(uids, _shownProfileAge);

  void _needListedProfiles() =>
      people.need(conversations.value.map((one) => one.peer).nonNulls, _listedProfileAge);

  /// The counts follow a read cursor that the server does not have yet, if it covers all messages.
  @override
  Conversation? conversationOf(String session) {
    final stored = replica.conversations[session];
    final readTo = replica.reads['0 $session'] ?? 0;
    if (stored == null || readTo <= stored.readTo) return stored;
    final hasReadAll = readTo >= (stored.latest?.msgid ?? stored.latestMsgid);
    return Conversation.fromJson({
      ...stored.toJson(),
      'readTo': readTo,
      if (hasReadAll) ...{'unread': 0, 'unreadMentions': 0},
    });
  }

  void _scheduleExpiry(int? atMs) {
    _expiryTimer?.cancel();
    if (atMs == null || _closing != null) return;
    _expiryTimer = Timer(_expiryInterval, () async {
      if (replica.serverNowMs < atMs) return _scheduleExpiry(atMs);
      await replica.change<void>(() {}).onError<Object>((_, _) => _scheduleExpiry(atMs));
    });
  }

  void _publish(Set<String> sessions) {
    if (uid != _shownUid) _closeChats();
    _shownUid = uid;
    _scheduleExpiry(replica.nextExpiryMs);
    _progress.add(null);
    final hasNewList = replica.conversations.isChanged || replica.reads.isChanged;
    final hasNewOutbox = replica.outbox.isChanged;
    replica.conversations.isChanged = replica.reads.isChanged = replica.outbox.isChanged = false;
    if (hasNewList) {
      final list = replica.conversations.rows.keys.map(conversationOf).nonNulls.toList()
        ..sort((a, b) {
          final order = rankOf(b).compareTo(rankOf(a));
          return order == 0 ? a.session.compareTo(b.session) : order;
        });
      conversations.value = List.unmodifiable(list);
      if (isOnline) _needListedProfiles();
    }
    if (hasNewOutbox) {
      outbox.value = List.unmodifiable(
        replica.outbox.rows.values.where((one) => one.msgid == null),
      );
    }
    if (replica.lost.isChanged) {
      replica.lost.isChanged = false;
      final checked = replica.lost.rows.values.where((copies) => copies.isChecked);
      lostMessages.value = List.unmodifiable(checked.expand((copies) => copies.messages));
    }
    people.publish();
    for (final chat in _chats.toList()) {
      final hasNewMessages = sessions.contains(chat.session);
      if (hasNewMessages || hasNewList || hasNewOutbox)
        chat.publish(hasNewMessages: hasNewMessages);
    }
    sender.pump();
  }

  void _emit(ClientEvent event) {
    if (!_events.isClosed) _events.add(event);
  }
}
