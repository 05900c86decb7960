import 'dart:async';
import 'dart:math';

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
import 'replica/outgoing.dart';
import 'replica/replica.dart';
import 'sender.dart';

const _pageMessages = 50;

/// An open chat reads older messages by itself until it has this many.
const _initialMessages = 30;

/// It does so with at most this many pages, because they may have only the replies of threads.
const _initialPages = 5;

/// A user counts as typing for this time after each signal.
const _typingTime = Duration(seconds: 5);
const _typingInterval = Duration(seconds: 3);

/// All that a chat screen shows. It is immutable.
final class ChatSnapshot {
  /// Creates a snapshot. The defaults are those of a chat that has just been opened.
  const ChatSnapshot({
    this.messages = const [],
    this.outbox = const [],
    this.conversation,
    this.typing = const {},
    this.hasOlder = true,
    this.isLoading = true,
    this.error,
  });

  /// The messages, oldest first and without a gap, as of the last contact with the server. A thread
  /// begins with its root.
  final List<Message> messages;

  /// The own messages that follow [messages], and are not among them yet.
  final List<Outgoing> outbox;

  /// The title, the unread count and the receipts. Null before the first message.
  final Conversation? conversation;

  /// The users who are typing.
  final Set<String> typing;

  /// Whether the server may have messages before [messages]. [Chat.loadOlder] reads them. Offline,
  /// this is where the copy of the device ends.
  final bool hasOlder;

  /// Whether messages are being read, from the store or from the server.
  final bool isLoading;

  /// Why the last read of older messages has failed, such as NOT_MEMBER.
  final RingsetException? error;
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
  /// it once, in the order of the calls, also after a restart of the application.
  ///
  /// Throws OVERLOADED if the outbox has 1,000 messages, and STORE_FAILED. A refusal by the server
  /// appears in [Outgoing.error].
  Future<Outgoing> send(
    String text, {
    int? replyTo,
    List<String> mentions = const [],
    List<Attachment> files = const [],
  });

  /// Like [send], with all fields of a message. In a thread, the chat sets [Content.thread].
  ///
  /// [id], from 1 to 2^52 − 1, is for applications that may repeat a call: the server stores one
  /// message for it, while it is among the user's last 255 in the conversation.
  Future<Outgoing> sendContent(Content content, {int? id});

  /// Marks the messages up to [msgid] as read; by default all that the snapshot has.
  Future<void> markRead([int? msgid]);

  /// Tells the other members that the user is typing, or has stopped. Call it at each key.
  void setTyping(bool isTyping);

  /// Reads the next 50 older messages. It needs a network.
  Future<void> loadOlder();

  /// Replaces the text of an own message, and keeps its files and other fields. It needs a network.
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
  OpenChat(this._host, this.session, this.thread) {
    _change(() async {
      final history = await _replica.history(session);
      history
        ..openCount += 1
        ..shownCount = history.count
        ..usedAtMs = DateTime.now().millisecondsSinceEpoch;
      _isOpened = true;
    });
  }

  final ChatHost _host;
  final _typing = <String, Timer>{};
  final _sinceTyping = Stopwatch();
  final _closing = Cancellation();
  List<Message> _messages = const [];
  bool _isOpened = false;
  Future<void>? _loading;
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

  /// The other user of a conversation of two.
  String? get peer => peerOf(_replica.device.uid, session);

  @override
  Future<Outgoing> send(
    String text, {
    int? replyTo,
    List<String> mentions = const [],
    List<Attachment> files = const [],
  }) => sendContent(Content(text: text, replyTo: replyTo, mentions: mentions, files: files));

  @override
  Future<Outgoing> sendContent(Content content, {int? id}) async {
    _checkOpen();
    _sinceTyping.stop();
    final placed = thread == null
        ? content
        : Content.fromJson({...content.toJson(), 'thread': thread});
    return _host.sender.add(session, placed, id);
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
  Future<void> loadOlder() => _loading ??= _load();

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
    _change(() async => _isOpened ? (await _replica.history(session)).openCount-- : null);
  }

  /// A member has begun or ended typing, or has sent a message.
  void onTyping(String uid, bool isTyping) {
    final wasTyping = _typing.containsKey(uid);
    _typing.remove(uid)?.cancel();
    if (isTyping) _typing[uid] = Timer(_typingTime, () => onTyping(uid, false));
    if (wasTyping != isTyping) publish();
  }

  /// The client has gone online, or the user's access may have changed.
  void retryLoading() {
    _error = null;
    _automaticPages = 0;
    publish();
  }

  /// Emits a snapshot, and reads older messages if it has few.
  void publish({bool hasNewMessages = false}) {
    final history = _isOpened ? _replica.loadedHistory(session) : null;
    if (history == null || _closing.isCancelled) return;
    if (hasNewMessages) {
      final before = _messages.length;
      _messages = history.view(thread);
      if (_messages.length < before) _automaticPages = 0;
    }
    if (_host.isOnline) _host.needProfiles({for (final one in _messages) one.from});
    final hasOlder = history.hasOlder(thread);
    final needsPage = hasOlder && _messages.length < _initialMessages && _error == null;
    if (needsPage && _host.isOnline && _loading == null && _automaticPages++ < _initialPages) {
      loadOlder().ignore();
    }
    snapshots.value = ChatSnapshot(
      messages: _messages,
      outbox: List.unmodifiable(
        _replica.outbox.rows.values.where((one) => _shows(one) && !history.has(one.msgid ?? 0)),
      ),
      conversation: _host.conversationOf(session),
      typing: Set.unmodifiable(_typing.keys),
      hasOlder: hasOlder,
      isLoading: _loading != null,
      error: _error,
    );
  }

  bool _shows(Outgoing one) =>
      one.session == session &&
      (one.content.thread == thread || (thread == null && one.content.broadcast == true));

  Future<void> _load() async {
    _retry?.cancel();
    _error = null;
    // The snapshot must see `_loading`.
    await Future<void>.value();
    try {
      _checkOpen();
      publish();
      // A page is outdated if the device deletes copies while it is read.
      for (var attempts = 0; attempts < _initialPages && !await _loadPage(); attempts++) {}
      _failures = 0;
    } on RingsetException catch (error) {
      _error = error;
      final mayRetry = error.mayRetry && !_closing.isCancelled;
      if (mayRetry) _retry = Timer(backoff(++_failures, error), retryLoading);
      rethrow;
    } finally {
      _loading = null;
      publish();
    }
  }

  Future<bool> _loadPage() async {
    final (history, read) = await _replica.change(() {
      // Only the events of a device that has begun keep the messages of a page up to date.
      if (_replica.device.isListOutdated) {
        const text = 'the client has not connected yet';
        throw const RingsetException(ErrorCode.notConnected, text, mayRetry: true);
      }
      return _replica.beginRead(session, thread);
    });
    try {
      if (!history.hasOlder(thread)) return true;
      ListMessagesResponse? page;
      do {
        page = await _api.listMessages(
          session: session,
          thread: thread,
          beforeMsgid: read.before,
          limit: _pageMessages,
          pageToken: page?.nextPageToken,
        );
      } while (page.messages.isEmpty && page.nextPageToken != null);
      final ListMessagesResponse(:messages, :nextPageToken) = page;
      return await _replica.change(() async {
        final present = await _replica.history(session);
        if (!present.addPage(read, messages, isLast: nextPageToken == null)) return false;
        present.delete(1, _replica.clearedTo(session));
        present.shownCount = present.count;
        return true;
      });
    } finally {
      history.endRead(read);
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
