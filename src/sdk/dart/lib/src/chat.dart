import 'dart:async';
import 'dart:math';

import 'clock.dart';
import 'conversation_id.dart';
import 'exception.dart';
import 'files.dart';
import 'generated/api.dart';
import 'generated/error_code.dart';
import 'generated/types.dart';
import 'live.dart';
import 'net/calls.dart';
import 'net/transport.dart';
import 'replica/apply.dart';
import 'replica/history.dart';
import 'replica/outgoing.dart';
import 'replica/replica.dart';
import 'sender.dart';
import 'value.dart';

const _pageMessages = 50;

/// The server sends receipts only in groups of up to this many members.
const _receiptMembers = 10;

/// An open chat reads older messages by itself until it has this many.
const _initialMessages = 30;

/// It does so with at most this many pages, because they may have only the replies of threads.
const _initialPages = 5;

/// A user counts as typing for this time after each signal.
const _typingTime = Duration(seconds: 5);
const _typingInterval = Duration(seconds: 3);

/// All that a chat screen shows. It is immutable.
final class ChatSnapshot with Value {
  /// Creates a snapshot. The defaults are those of a chat that has just been opened.
  const ChatSnapshot({
    this.messages = const [],
    this.outbox = const [],
    this.conversation,
    this.typing = const {},
    this.receipts = const {},
    this.hasOlder = true,
    this.hasNewer = false,
    this.isLoading = true,
    this.error,
  });

  /// The messages, oldest first and without a gap, as of the last contact with the server. A thread
  /// begins with its root.
  final List<Message> messages;

  /// The user's own messages that follow [messages], and are not among them yet.
  final List<Outgoing> outbox;

  /// The title, the unread count and the receipts. Null before the first message.
  final Conversation? conversation;

  /// The users who are typing.
  final Set<String> typing;

  /// In a group of at most ten: the msgid up to which each other member has read. A member who has
  /// read nothing is missing. It is not stored on the device.
  final Map<String, int> receipts;

  /// Whether the server may have messages before [messages]. [Chat.loadOlder] reads them. Offline,
  /// this is where the copy of the device ends.
  final bool hasOlder;

  /// Whether [messages] end before the present, after [Chat.loadAround]. See [Chat.loadNewer].
  final bool hasNewer;

  /// Whether messages are being read, from the store or from the server.
  final bool isLoading;

  /// Why the last read of older messages has failed, such as NOT_MEMBER.
  final RingsetException? error;

  @override
  Map<String, Object?> get properties => {
    'messages': messages,
    'outbox': outbox,
    'conversation': conversation,
    'typing': typing,
    'receipts': receipts,
    'hasOlder': hasOlder,
    'hasNewer': hasNewer,
    'isLoading': isLoading,
    'error': error,
  };
}

/// An open conversation or thread. It works offline, except where a method says otherwise.
abstract interface class Chat {
  /// The id of the conversation.
  String get session;

  /// The msgid of the root of the thread, or null for the main timeline.
  int? get thread;

  /// The present content. The stream ends with [close].
  Live<ChatSnapshot> get snapshots;

  /// Uploads and downloads.
  Files get files;

  /// Adds a message to the outbox, and completes when it is stored on the device. The client sends
  /// it once, in the order of the calls, even after a restart of the application.
  ///
  /// [uploads] wait in the outbox too; [files] are already on the server.
  ///
  /// Throws OVERLOADED above 1,000 messages or [StoreLimits.uploadBytes], and STORE_FAILED. A
  /// refusal by the server appears in [Outgoing.error].
  Future<Outgoing> send(
    String text, {
    int? replyTo,
    List<String> mentions = const [],
    List<Attachment> files = const [],
    List<Upload> uploads = const [],
  });

  /// Like [send], with all fields of a message. In a thread, the chat sets [Content.thread].
  ///
  /// [id], from 1 to 2^52 − 1, is for applications that may repeat a call: the server stores one
  /// message for it, while it is among the user's last 255 in the conversation.
  Future<Outgoing> sendContent(Content content, {int? id, List<Upload> uploads = const []});

  /// Marks the messages up to [msgid] as read; by default all that the snapshot has.
  Future<void> markRead([int? msgid]);

  /// Tells the other members that the user is typing, or has stopped. Call it at each key.
  void setTyping(bool isTyping);

  /// Reads the next 50 older messages. It needs a network.
  Future<void> loadOlder();

  /// Shows the messages around [msgid], such as a search result. It needs a network, unless the
  /// store has that message.
  Future<void> loadAround(int msgid);

  /// Reads the next 50 newer messages, while [ChatSnapshot.hasNewer]. It needs a network.
  Future<void> loadNewer();

  /// Returns to the newest messages after [loadAround].
  void showNewest();

  /// Replaces the text of the user's own message, and keeps its files and other fields. It needs a
  /// network.
  Future<void> edit(Message message, String text);

  /// Erases a message for all members. It needs a network.
  Future<void> recall(int msgid);

  /// Adds a reaction, or removes it. It needs a network.
  Future<void> react(int msgid, String emoji, {bool remove = false});

  /// Pins, archives, mutes, blocks or clears the conversation on all devices. It needs a network.
  Future<void> updateSettings(ConversationSettings settings);

  /// Ends [snapshots]. The outbox continues. Later calls throw CLIENT_CLOSED.
  void close();
}

/// What an open chat uses of its client.
abstract interface class ChatHost {
  /// The stored data.
  Replica get replica;

  /// The requests.
  Calls get calls;

  /// The outbox.
  Sender get sender;

  /// Whether the device gets events, and has caught up.
  bool get isOnline;

  /// Whether the client is about to be online.
  bool get isConnecting;

  /// A conversation as the list shows it.
  Conversation? conversationOf(String session);

  /// Keeps the profiles of these users fresh.
  void needProfiles(Iterable<String> uids);

  /// The chat was closed.
  void onClosed(OpenChat chat);
}

/// The side of a [Chat] that the client drives.
final class OpenChat implements Chat {
  /// Begins to read the stored messages.
  OpenChat(this._host, this.session, this.thread, this._target) {
    _change(() async {
      final history = await _replica.history(session);
      history
        ..chats.add(this)
        ..shownCount = history.count
        ..usedAtMs = wallMs();
      _isOpened = true;
    });
  }

  final ChatHost _host;
  final _typing = <String, Timer>{};
  final _receipts = <String, int>{};

  /// The size of the group when its receipts were last requested; null if they must be read again.
  int? _receiptsOf;
  final _sinceTyping = Stopwatch();
  final _closing = Cancellation();
  List<Message> _messages = const [];
  bool _isOpened = false;
  Future<void>? _loading;

  /// The reads that run or wait, so that a repeated call joins the earlier one.
  final _loads = <String, Future<void>>{};

  /// The older range that is shown instead of the newest messages.
  History? _excerpt;

  /// The message around which the chat has yet to read. It shows no messages until then.
  int? _target;

  /// Rises with each [showNewest], which outdates a jump in progress.
  int _returns = 0;
  int _automaticPages = 0;
  RingsetException? _error;
  Timer? _retry;
  int _failures = 0;

  @override
  final String session;

  @override
  final int? thread;

  @override
  Files get files {
    _checkOpen();
    return Files(_host.calls, session);
  }

  @override
  final LiveValue<ChatSnapshot> snapshots = LiveValue(const ChatSnapshot());

  Replica get _replica => _host.replica;

  /// A closed chat must not act for the next user of the client.
  Api get _api {
    _checkOpen();
    return Api(_host.calls.api);
  }

  /// The other user of a direct conversation.
  String? get peer => peerOf(_replica.device.uid, session);

  @override
  Future<Outgoing> send(
    String text, {
    int? replyTo,
    List<String> mentions = const [],
    List<Attachment> files = const [],
    List<Upload> uploads = const [],
  }) => sendContent(
    Content(text: text, replyTo: replyTo, mentions: mentions, files: files),
    uploads: uploads,
  );

  @override
  Future<Outgoing> sendContent(Content content, {int? id, List<Upload> uploads = const []}) async {
    _checkOpen();
    _sinceTyping.stop();
    final placed = thread == null
        ? content
        : Content.fromJson({...content.toJson(), 'thread': thread});
    return _host.sender.add(session, placed, id, List.of(uploads));
  }

  @override
  Future<void> markRead([int? msgid]) async {
    _checkOpen();
    // A cursor is sent later, so it must never name a message that does not exist yet.
    final newest = _messages.lastOrNull?.msgid ?? 0;
    if (newest > 0) await _host.sender.markRead(session, thread, min(msgid ?? newest, newest));
  }

  @override
  void setTyping(bool isTyping) {
    final since = _sinceTyping.isRunning ? _sinceTyping.elapsed : _typingTime;
    final isDue = isTyping ? since >= _typingInterval : since < _typingTime;
    if (!isDue || !_host.isOnline || _closing.isCancelled) return;
    _sinceTyping.reset();
    isTyping ? _sinceTyping.start() : _sinceTyping.stop();
    _host.calls.attempt('send-typing', {'session': session, 'typing': isTyping}, (_) {}).ignore();
  }

  @override
  Future<void> edit(Message message, String text) async {
    final content = message.content?.toJson();
    if (content == null)
      return _api.editMessage(session: session, msgid: message.msgid, text: text);
    // The preview of a link belongs to the old text.
    final edited = Content.fromJson({...content, 'text': text, 'preview': null});
    return _api.editMessage(session: session, msgid: message.msgid, content: edited);
  }

  @override
  Future<void> recall(int msgid) async => _api.recallMessage(session: session, msgid: msgid);

  @override
  Future<void> react(int msgid, String emoji, {bool remove = false}) async => (remove
      ? _api.removeReaction
      : _api.addReaction)(session: session, msgid: msgid, emoji: emoji);

  @override
  Future<void> updateSettings(ConversationSettings settings) async =>
      _api.updateConversation(session: session, settings: settings);

  @override
  Future<void> loadOlder() => _enqueue('older', _loadOlder);

  @override
  Future<void> loadAround(int msgid) {
    final returns = _returns;
    return _enqueue('$msgid $returns', () => _loadAround(max(msgid, 1), returns));
  }

  @override
  Future<void> loadNewer() => _enqueue('newer', () async {
    final excerpt = _excerpt;
    return excerpt == null || await _extend(excerpt, excerpt.messages.lastOrNull?.msgid ?? 0);
  });

  @override
  void showNewest() {
    _returns++;
    _show(null);
    publish(hasNewMessages: true);
  }

  @override
  void close() {
    if (_closing.isCancelled) return;
    setTyping(false);
    _closing.cancel();
    _retry?.cancel();
    for (final timer in _typing.values) {
      timer.cancel();
    }
    snapshots.close();
    _host.onClosed(this);
    _show(null);
    _change(() async => (await _replica.history(session)).chats.remove(this));
  }

  /// A member has begun or ended typing, or has sent a message.
  void onTyping(String uid, bool isTyping) {
    final wasTyping = _typing.containsKey(uid);
    _typing.remove(uid)?.cancel();
    if (isTyping) _typing[uid] = Timer(_typingTime, () => onTyping(uid, false));
    if (wasTyping != isTyping) publish();
  }

  /// Writing can move a member's cursor without a receipt. The server knows whether it has.
  void onWritten(String uid) {
    if (_receiptsOf == null || uid.isEmpty || uid == _replica.device.uid) return;
    if (!_messages.any((one) => one.from != uid && one.msgid > (_receipts[uid] ?? 0))) return;
    _receiptsOf = null;
    publish();
  }

  /// A member has read up to a message.
  void onReceipt(String uid, int msgid) {
    final isNew = uid.isNotEmpty && uid != _replica.device.uid && msgid > (_receipts[uid] ?? 0);
    if (!isNew || _receiptsOf == null) return;
    _receipts[uid] = msgid;
    publish();
  }

  /// The server does not repeat a lost receipt, so all are read after each change of the members.
  void _followReceipts(Conversation? conversation) {
    final count = conversation?.memberCount ?? 0;
    final isSmall = conversation?.membership == 'member' && count <= _receiptMembers;
    if (!isSmall || thread != null) {
      _receipts.clear();
      _receiptsOf = null;
    } else if (_host.isOnline && _receiptsOf != count) {
      _receiptsOf = count;
      Api(_host.calls.api).listGroupReaders(group: conversation!.group!).then((answer) {
        for (final one in answer.receipts) {
          onReceipt(one.uid, one.msgid);
        }
      }).ignore();
    }
  }

  /// These members have left the group.
  void onLeft(List<String> uids) {
    _receipts.removeWhere((uid, _) => uids.contains(uid));
    publish();
  }

  /// The client has gone online, or the user's access may have changed.
  void retryLoading() {
    _receiptsOf = null;
    _error = null;
    _automaticPages = 0;
    publish();
  }

  /// Emits a snapshot, and reads older messages if it has few.
  void publish({bool hasNewMessages = false}) {
    final history = _isOpened ? _replica.loadedHistory(session) : null;
    if (history == null || _closing.isCancelled) return;
    final hasMoved = _followTarget(history);
    final shown = _excerpt ?? history;
    if (hasNewMessages || hasMoved) {
      final before = _messages.length;
      _messages = _target == null ? shown.view(thread) : const [];
      if (_messages.length < before) _automaticPages = 0;
    }
    if (_host.isOnline) _host.needProfiles({for (final one in _messages) one.from});
    final hasOlder = shown.hasOlder(thread);
    final needsPage =
        hasOlder && _messages.length < _initialMessages && _error == null && _target == null;
    if (needsPage && _host.isOnline && _loading == null && _automaticPages++ < _initialPages) {
      loadOlder().ignore();
    }
    _followReceipts(_host.conversationOf(session));
    snapshots.value = ChatSnapshot(
      messages: _messages,
      outbox: List.unmodifiable(
        _replica.outbox.rows.values.where((one) => _shows(one) && !history.has(one.msgid ?? 0)),
      ),
      conversation: _host.conversationOf(session),
      typing: Set.unmodifiable(_typing.keys),
      receipts: Map.unmodifiable(_receipts),
      hasOlder: hasOlder,
      hasNewer: _excerpt != null,
      isLoading: _loading != null || _target != null,
      error: _error,
    );
  }

  bool _shows(Outgoing one) =>
      one.session == session &&
      (one.content.thread == thread || (thread == null && one.content.broadcast == true));

  /// Reads around [_target] as soon as that is possible. Returns whether another range is shown.
  bool _followTarget(History history) {
    if (_excerpt != null && !history.excerpts.contains(_excerpt)) {
      // The excerpt may have missed a recall, so it is read again.
      _excerpt = null;
      _target = _messages.elementAtOrNull(_messages.length ~/ 2)?.msgid;
    } else if (_target == null) {
      return false;
    }
    final target = _target;
    if (target == null ||
        _covers(history, target) ||
        _error != null ||
        !(_host.isOnline || _host.isConnecting)) {
      _target = null;
    } else if (_host.isOnline && _loading == null) {
      loadAround(target).ignore();
    }
    return true;
  }

  bool _covers(History history, int msgid) => msgid >= (history.completeFrom(thread) ?? msgid + 1);

  void _show(History? excerpt) {
    _replica.loadedHistory(session)?.excerpts.remove(_excerpt);
    _excerpt = excerpt;
    _target = null;
  }

  Future<void> _enqueue(String name, Future<bool> Function() read) =>
      _loads[name] ??= _loading = _load(name, _loading, read);

  Future<void> _load(String name, Future<void>? earlier, Future<bool> Function() read) async {
    // Also without an earlier read, this lets the snapshot see `_loading`.
    await earlier?.onError<Object>((_, _) {});
    _retry?.cancel();
    _error = null;
    try {
      _checkOpen();
      publish();
      // A page is outdated if the device deletes copies while it is read.
      for (var attempts = 0; attempts < _initialPages && !await read(); attempts++) {}
      _failures = 0;
    } on RingsetException catch (error) {
      _error = error;
      final mayRetry = error.mayRetry && !_closing.isCancelled;
      if (mayRetry) _retry = Timer(backoff(++_failures, error), retryLoading);
      rethrow;
    } finally {
      _loads.remove(name)?.ignore();
      if (_loads.isEmpty) _loading = null;
      publish(hasNewMessages: true);
    }
  }

  Future<(History, PageRead)> _beginRead() => _replica.change(() {
    // Only the events of a device that has begun keep the messages of a page up to date.
    if (_replica.device.isListOutdated) {
      const text = 'the client has not connected yet';
      throw const RingsetException(ErrorCode.notConnected, text, mayRetry: true);
    }
    return _replica.beginRead(session, thread);
  });

  /// A page that has messages, or is the last one in its direction.
  Future<ListMessagesResponse> _page({int? before, int? after}) async {
    ListMessagesResponse? page;
    do {
      page = await _api.listMessages(
        session: session,
        thread: thread,
        beforeMsgid: before,
        afterMsgid: after,
        limit: _pageMessages,
        pageToken: page?.nextPageToken,
      );
    } while (page.messages.isEmpty && page.nextPageToken != null);
    return page;
  }

  Future<bool> _loadOlder() async {
    if (_excerpt case final excerpt?) {
      if (excerpt.hasOlder(thread)) await _prepend(excerpt, excerpt.completeFrom(thread));
      return true;
    }
    final (history, read) = await _beginRead();
    try {
      if (!history.hasOlder(thread)) return true;
      final page = await _page(before: read.before);
      return await _replica.change(() => _store(read, page.messages, page.nextPageToken == null));
    } finally {
      history.endRead(read);
    }
  }

  /// Extends the complete range. Only for an edit.
  Future<bool> _store(PageRead read, List<Message> messages, bool isLast) async {
    final history = await _replica.history(session);
    if (!history.addPage(read, messages, isLast: isLast)) return false;
    history
      ..delete(1, _replica.clearedTo(session))
      ..shownCount = history.count;
    return true;
  }

  Future<bool> _loadAround(int msgid, int returns) async {
    final (history, read) = await _beginRead();
    history.endRead(read);
    final excerpt = History(session, {})..isVolatile = true;
    try {
      if (!_covers(history, msgid)) {
        history.excerpts.add(excerpt);
        await _prepend(excerpt, msgid);
        if (!await _extend(excerpt, msgid - 1)) return false;
      }
      _checkOpen();
      if (returns == _returns) _show(_covers(history, msgid) ? null : excerpt);
      return true;
    } finally {
      if (_excerpt != excerpt) history.excerpts.remove(excerpt);
    }
  }

  Future<void> _prepend(History excerpt, int? before) async {
    final read = excerpt.beginRead(thread);
    try {
      final page = await _page(before: before);
      await _replica.change(
        () => excerpt.addPage(read, page.messages, isLast: page.nextPageToken == null),
      );
    } finally {
      excerpt.endRead(read);
    }
  }

  /// Appends a page to an excerpt. One that reaches the complete range becomes a part of it.
  Future<bool> _extend(History excerpt, int after) async {
    final (history, joining) = await _beginRead();
    final read = excerpt.beginRead(thread);
    try {
      final ListMessagesResponse(:messages, :nextPageToken, :stale) = await _page(after: after);
      return await _replica.change(() async {
        if (!(await _replica.history(session)).excerpts.contains(excerpt)) return false;
        if (messages.isNotEmpty) excerpt.addPage(read, messages, isLast: false);
        final isAtEnd = nextPageToken == null && !stale;
        if (!isAtEnd && !_covers(history, (messages.lastOrNull?.msgid ?? after) + 1)) return true;
        final all = excerpt.messages;
        final isLast = !excerpt.hasOlder(thread);
        if ((isLast || all.isNotEmpty) && !await _store(joining, all, isLast)) return false;
        if (_excerpt == excerpt) _show(null);
        return true;
      });
    } finally {
      history.endRead(joining);
      excerpt.endRead(read);
    }
  }

  void _checkOpen() {
    if (!_closing.isCancelled) return;
    throw const RingsetException(ErrorCode.clientClosed, 'the chat is closed');
  }

  void _change(Future<void> Function() edit) => unawaited(
    _replica.change(edit).onError<Object>((error, _) {
      snapshots.value = ChatSnapshot(isLoading: false, error: coded(error));
    }),
  );
}
