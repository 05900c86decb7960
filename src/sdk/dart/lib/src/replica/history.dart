import 'dart:collection';
import 'dart:convert';
import 'dart:math';

import '../generated/types.dart';
import '../store/store.dart';
import 'table.dart';

/// The number of threads of one conversation that have a range of their own.
const _threadsMax = 50;

/// Counts for the key of each row, and for the index of SQLite.
const _rowBytes = 100;

/// A stored message.
final class _Row {
  _Row(this.text) : message = Message.fromJson(jsonDecode(text) as Json);

  final String text;
  final Message message;
  late final int sizeBytes = _rowBytes + utf8.encode(text).length;
}

/// A request for older messages that is in progress.
final class PageRead {
  PageRead._(this.thread, this.before);

  /// The root of the thread, or null for the whole conversation.
  final int? thread;

  /// The page ends before this msgid. Null asks for the newest messages.
  final int? before;

  /// The changes that have arrived meanwhile. They may concern the messages of the page.
  final _later = <void Function()>[];
}

/// The stored messages of one conversation, and the ranges in which they are complete.
///
/// The device gets each new message and each change of one, so a range always reaches to the
/// present. A page extends it into the past. If the device may have missed a change, the messages
/// up to there are deleted, because one of them may have been recalled.
final class History {
  /// A conversation without messages.
  History(this.session, this._changes) : _rows = SplayTreeMap();

  /// Reads the result of [summary]. The messages need [load].
  History.decode(this.session, this._changes, String summary) {
    final json = jsonDecode(summary) as Json;
    _from = json['from'] as int?;
    sizeBytes = json['sizeBytes'] as int;
    usedAtMs = json['usedAtMs'] as int;
    nextExpiryMs = json['nextExpiryMs'] as int?;
    (json['threads'] as Json).forEach((root, from) => _threads[int.parse(root)] = from as int);
  }

  /// The id of the conversation.
  final String session;
  final Changes _changes;

  /// The lowest msgid of the complete range; null if there is none.
  int? _from;

  /// The same for threads that were read further back, by their roots.
  final _threads = <int, int>{};
  SplayTreeMap<int, _Row>? _rows;
  final _reads = <PageRead>{};

  /// The size of the stored messages.
  int sizeBytes = 0;

  /// When the user has last opened it, or it has got a message.
  int usedAtMs = 0;

  /// No timer of a message ends before this time of the server; null if none has a timer.
  int? nextExpiryMs;

  /// Its open chats.
  final chats = <Object>{};

  /// Older ranges that chats show, and that do not border on the complete range. They are only in
  /// memory, and get the same changes. One that may have missed a change is removed from this set.
  final excerpts = <History>{};

  /// While it is open: the number of messages that the user has asked for.
  int shownCount = 0;

  /// Whether the messages are only in memory. A user outside a group gets none of its recalls.
  bool isVolatile = false;

  /// Whether [load] has read the messages.
  bool get isLoaded => _rows != null;

  /// Whether there is nothing to store.
  bool get isBlank => isVolatile || (sizeBytes == 0 && _from == null && _threads.isEmpty);

  /// All its messages, oldest first.
  Iterable<Message> get all => _rows!.values.map((row) => row.message);

  /// The number of its messages.
  int get count => _rows!.length;

  /// The stored form of everything except the messages.
  String get summary => jsonEncode({
    'from': _from,
    'sizeBytes': sizeBytes,
    'usedAtMs': usedAtMs,
    'nextExpiryMs': nextExpiryMs,
    'threads': {for (final MapEntry(:key, :value) in _threads.entries) '$key': value},
  });

  String get _prefix => 'message/$session\t';

  /// Reads the messages. All other methods need them.
  Future<void> load(Store store) async {
    if (isLoaded) return;
    final entries = await store.read(_prefix);
    _rows = decoded(() {
      final rows = {
        for (final (key, value) in entries) int.parse(key.substring(_prefix.length)): _Row(value),
      };
      final isComplete = rows.values.fold(0, (sum, row) => sum + row.sizeBytes) == sizeBytes;
      return isComplete ? SplayTreeMap.of(rows) : throw const FormatException('rows are missing');
    });
  }

  /// Frees the memory of the messages, unless they are in use.
  void unload() {
    if (chats.isEmpty && _reads.isEmpty) _rows = null;
  }

  /// The lowest msgid from which the conversation or a thread is complete; null for none.
  int? completeFrom(int? thread) => switch ((_from, _threads[thread])) {
    (final main?, final own?) => min(main, own),
    (final main, final own) => main ?? own,
  };

  /// Whether older messages may exist before the complete range.
  bool hasOlder(int? thread) => switch (completeFrom(thread)) {
    null => true,
    final from => from > (thread ?? 1),
  };

  /// Whether this message is stored.
  bool has(int msgid) => _rows!.containsKey(msgid);

  /// The complete range of the main timeline, or of a thread with its root, oldest first.
  List<Message> view(int? thread) {
    final from = completeFrom(thread);
    bool isShown(Message one) => thread == null
        ? one.thread == null || one.broadcast == true
        : one.thread == thread || one.msgid == thread;
    return List.unmodifiable([
      for (final MapEntry(key: msgid, value: row) in _rows!.entries)
        if (from != null && msgid >= from && isShown(row.message)) row.message,
    ]);
  }

  /// Adds the next message of the conversation.
  void append(Message message) {
    _from ??= message.msgid;
    _alsoInPages(() => _put(message));
  }

  /// Replaces a message, if it is stored.
  void update(Message message) {
    for (final one in [this, ...excerpts]) {
      one._alsoInPages(() => one.has(message.msgid) ? one._put(message) : null);
    }
  }

  /// The messages of all threads, oldest first.
  List<Message> get messages => [for (final row in _rows!.values) row.message];

  /// Deletes the messages whose timers have ended at this time of the server.
  void expire(int nowMs) {
    for (final one in [this, ...excerpts]) {
      one.nextExpiryMs = null;
      for (final Message(:msgid, :disappearsAtMs) in one.messages) {
        if (disappearsAtMs == null) continue;
        disappearsAtMs <= nowMs ? one._set(msgid, null) : one._noteExpiry(disappearsAtMs);
      }
    }
  }

  /// The values of [nextExpiryMs] of this history and its excerpts.
  Iterable<int> get expiries => [this, ...excerpts].map((one) => one.nextExpiryMs).nonNulls;

  void _noteExpiry(int atMs) => nextExpiryMs = min(nextExpiryMs ?? atMs, atMs);

  /// The messages in this range do not exist any more.
  void delete(int first, int last) => _alsoInPages(() {
    for (final one in excerpts) {
      one._alsoInPages(() => one._removeRange(first, last));
    }
    _removeRange(first, last);
    if (first > 1) return _recountReplies(first);
    int extended(int from) => from <= last + 1 ? 0 : from;
    if (_from case final from?) _from = extended(from);
    _threads.updateAll((_, from) => extended(from));
  });

  /// Deletes the copies up to this msgid. The server may still have these messages.
  void forgetThrough(int msgid) {
    excerpts.clear();
    _dropThrough(msgid);
  }

  void _dropThrough(int msgid) {
    _removeRange(0, msgid);
    if (_from case final from?) _from = max(from, msgid + 1);
    _threads.updateAll((_, from) => max(from, msgid + 1));
    _reads.clear();
  }

  /// Deletes all copies and ranges.
  void clear() {
    _removeRange(0, _rows!.lastKey() ?? 0);
    _from = null;
    _threads.clear();
    _reads.clear();
    excerpts.clear();
    nextExpiryMs = null;
    isVolatile = false;
  }

  /// Keeps the newest [count] messages.
  void trim(int count) {
    if (this.count > count) _dropThrough(_rows!.keys.elementAt(this.count - count - 1));
  }

  /// Begins the read of the page before the complete range. [endRead] must follow.
  PageRead beginRead(int? thread) {
    final read = PageRead._(thread, completeFrom(thread));
    _reads.add(read);
    return read;
  }

  /// Ends a read, with or without a page.
  void endRead(PageRead read) => _reads.remove(read);

  /// Adds a page, oldest first. Returns false if copies were deleted since the read began, because
  /// the page may then be outdated, or no longer border on the complete range.
  bool addPage(PageRead read, List<Message> messages, {required bool isLast}) {
    if (!_reads.contains(read)) return false;
    messages.forEach(_put);
    final from = isLast ? 0 : messages.first.msgid;
    if (read.thread case final root?) {
      _threads[root] = min(_threads.remove(root) ?? from, from);
      if (_threads.length > _threadsMax) _threads.remove(_threads.keys.first);
    } else {
      _from = min(_from ?? from, from);
    }
    for (final change in read._later) {
      change();
    }
    return true;
  }

  /// The server cannot tell the threads of the replies that a timer has removed. A root is shown
  /// only in a complete range, which has all its remaining replies.
  void _recountReplies(int before) {
    final all = messages;
    for (final root in all.where((one) => one.replies != null && one.msgid < before)) {
      final replies = all.where((one) => one.thread == root.msgid && !one.recalled).toList();
      final uids = {for (final one in replies.reversed) one.from}.take(3).toList();
      final summary = replies.isEmpty ? null : Replies(count: replies.length, uids: uids);
      _put(Message.fromJson({...root.toJson(), 'replies': summary?.toJson()}));
    }
  }

  void _alsoInPages(void Function() change) {
    change();
    for (final read in _reads) {
      read._later.add(change);
    }
  }

  /// A page may be ahead of the events. Later events correct all differences, but the text of a
  /// recalled message must not return even until then.
  void _put(Message message) {
    if (!message.recalled && _rows![message.msgid]?.message.recalled == true) return;
    if (message.disappearsAtMs case final atMs?) _noteExpiry(atMs);
    _set(message.msgid, _Row(jsonEncode(message.toJson())));
  }

  void _removeRange(int first, int last) {
    for (final msgid in _rows!.keys.where((one) => one >= first && one <= last).toList()) {
      _set(msgid, null);
    }
  }

  void _set(int msgid, _Row? row) {
    final before = _rows!.remove(msgid);
    if (row != null) _rows![msgid] = row;
    if (isVolatile || before?.text == row?.text) return;
    sizeBytes += (row?.sizeBytes ?? 0) - (before?.sizeBytes ?? 0);
    _changes['$_prefix$msgid'] = row?.text;
  }
}
