import 'dart:async';
import 'dart:convert';
import 'dart:math';

import 'clock.dart';
import 'events.dart';
import 'exception.dart';
import 'files.dart';
import 'generated/error_code.dart';
import 'generated/types.dart';
import 'net/account.dart';
import 'net/calls.dart';
import 'net/transport.dart';
import 'replica/outgoing.dart';
import 'replica/replica.dart';

const _outboxMax = 1000;
const _filesMax = 10;

/// The largest request that a server reads.
const _contentBytesMax = 1 << 20;
const _requestsAtOnce = 4;

/// Retries have their own limit, so that the conversations of a set that is down cannot occupy all
/// requests. The pause after a failed retry keeps them well below the user's rate limit.
const _retriesAtOnce = 2;
const _retryInterval = Duration(milliseconds: 200);

/// A message without an answer after this long stops counting towards `_requestsAtOnce`, because
/// its set may hang. At most `_overdueMax` requests are exempt in this way.
const _overdueAfter = Duration(seconds: 1);
const _overdueMax = 64;

/// Each read cursor is an entry in the log of a set, so those of one conversation are combined.
const _readInterval = Duration(seconds: 2);

/// Sends the outbox and the read cursors. Each conversation has one request at a time, so its
/// messages keep their order, and its errors delay no other conversation.
final class Sender {
  /// Begins without sending.
  Sender(this._calls, this._replica, this._emit);

  final Calls _calls;
  final Replica _replica;
  final void Function(ClientEvent) _emit;

  /// The lanes with a request or a pause. A lane is a session, or the key of a read cursor.
  final _busy = <String>{};
  final _sending = <int>{};

  /// Ends the upload in progress, for each message that has one.
  final _uploading = <Outgoing, Cancellation>{};

  /// The messages that were written while online, and have not failed. The others are deferred:
  /// they do not mark the messages that have arrived in the meantime as read.
  final _fresh = <int>{};
  final _failures = <String, int>{};

  /// The read cursors that the server has, and that the list does not show yet.
  final _confirmedReads = <String, int>{};

  /// The lanes that count towards `_requestsAtOnce`, `_retriesAtOnce` and `_overdueMax`.
  final _requests = <String>{};
  final _retries = <String>{};
  final _overdue = <String>{};

  /// Ends the pauses; null while the client is not online.
  Cancellation? _online;

  /// The sender waits until the device has caught up. The events have then removed each message
  /// whose answer was lost, even if the server has forgotten its id since.
  set isOnline(bool isOnline) {
    if (isOnline == (_online != null)) return;
    _online?.cancel();
    _fresh.clear();
    _failures.clear();
    _online = isOnline ? Cancellation() : null;
    pump();
  }

  /// Stores a message. Throws OVERLOADED if the outbox is full.
  Future<Outgoing> add(String session, Content content, int? id, List<Upload> uploads) {
    if (id != null && (id < 1 || id >= idLimit))
      throw invalidArgument('an id must be from 1 to 2^52 − 1');
    if (content.files.length + uploads.length > _filesMax) {
      throw invalidArgument('a message can have at most $_filesMax files');
    }
    final files = [for (final one in uploads) one.description];
    final outgoing = _checked(
      Outgoing(
        id: id ?? randomId(),
        session: session,
        content: content,
        createdAtMs: wallMs(),
        uploads: files,
      ),
    );
    final uid = _replica.device.uid;
    return _replica.change(() {
      if (_replica.device.uid != uid) throw notSignedIn;
      final rows = _replica.outbox.rows;
      final same = rows.values.where((one) => one.id == id && one.session == session);
      if (same.isNotEmpty) return same.first;
      if (rows.length >= _outboxMax) {
        throw const RingsetException(
          ErrorCode.overloaded,
          'the outbox already has $_outboxMax messages',
        );
      }
      final waiting = [outgoing, ...rows.values].expand((one) => one.uploads);
      if (files.isNotEmpty &&
          waiting.fold(0, (sum, file) => sum + (file.sizeBytes ?? 0)) >
              _replica.limits.uploadBytes) {
        throw const RingsetException(ErrorCode.overloaded, 'the files exceed `uploadBytes`');
      }
      if (_online != null && files.isEmpty) _fresh.add(outgoing.id);
      final number = int.parse(rows.keys.lastOrNull ?? '0') + 1;
      final key = '$number'.padLeft(16, '0');
      for (final (index, file) in files.indexed) {
        _replica.putUpload(uploadKeys(key, index, file), uploads[index].bytes);
      }
      return _replica.outbox[key] = outgoing;
    });
  }

  /// Removes a message. Returns false if it is being sent, or was sent.
  Future<bool> discard(Outgoing outgoing) => _replica.change(() {
    final key = _keyOf(outgoing);
    if (key == null || _sending.contains(outgoing.id)) return false;
    if (_replica.outbox[key]!.msgid != null) return false;
    _fresh.remove(outgoing.id);
    _replica.outbox[key] = null;
    return true;
  });

  /// Sends a refused message again.
  Future<void> retry(Outgoing outgoing) =>
      _replace(outgoing, (one) => one.error == null ? one : answered(one));

  /// Whether the server has all messages and read cursors, or has refused them.
  bool get isIdle =>
      _replica.outbox.rows.values.every((one) => one.msgid != null || one.error != null) &&
      _replica.reads.rows.entries.every((row) => _confirmedReads[row.key] == row.value);

  /// Stores a read cursor.
  Future<void> markRead(String session, int? thread, int msgid) => _replica.change(() {
    final key = '${thread ?? 0} $session';
    final stored = thread == null ? _replica.conversations[session]?.readTo : null;
    if (msgid > max(_replica.reads[key] ?? 0, stored ?? 0)) _replica.reads[key] = msgid;
  });

  /// Starts the requests that may start. It must be called after each transaction.
  void pump() {
    _uploading.forEach((one, upload) => _keyOf(one) == null ? upload.cancel() : null);
    _confirmedReads.removeWhere((key, _) => _replica.reads[key] == null);
    final due = <String, Future<Duration> Function()>{};
    for (final one in _replica.outbox.rows.values) {
      if (one.msgid == null && one.error == null) due[one.session] ??= () => _send(one);
    }
    for (final MapEntry(:key, :value) in _replica.reads.rows.entries) {
      if (_confirmedReads[key] != value) due[key] = () => _sendRead(key, value);
    }
    _failures.removeWhere((lane, _) => !due.containsKey(lane) && !_busy.contains(lane));
    // The lanes with the fewest failures retry first, so that each gets its turn.
    final failed = due.keys.where(_failures.containsKey).toList()
      ..sort((a, b) => _failures[a]!.compareTo(_failures[b]!));
    for (final lane in due.keys) {
      if (_requests.length >= _requestsAtOnce) break;
      if (!_failures.containsKey(lane)) _start(lane, _requests, due[lane]!);
    }
    for (final lane in failed) {
      if (_retries.length >= _retriesAtOnce) break;
      _start(lane, _retries, due[lane]!);
    }
  }

  /// [request] returns the pause after its success. It holds a place in [pool].
  void _start(String lane, Set<String> pool, Future<Duration> Function() request) {
    final online = _online;
    if (online == null || !_busy.add(lane)) return;
    pool.add(lane);
    final overdue = Timer(_overdueAfter, () {
      final isUploading = _uploading.keys.any((one) => one.session == lane);
      if (isUploading || _overdue.length >= _overdueMax || !_requests.remove(lane)) return;
      _overdue.add(lane);
      pump();
    });
    unawaited(() async {
      Duration pause;
      try {
        pause = await request();
        _failures.remove(lane);
      } catch (error) {
        _fresh.removeAll(
          _replica.outbox.rows.values.where((one) => one.session == lane).map((one) => one.id),
        );
        pause = backoff(_failures[lane] = (_failures[lane] ?? 0) + 1, coded(error));
        if (pool == _retries) await online.pause(_retryInterval);
      }
      overdue.cancel();
      pool.remove(lane);
      _overdue.remove(lane);
      if (pause > Duration.zero) {
        pump();
        await online.pause(pause);
      }
      _busy.remove(lane);
      pump();
    }());
  }

  Future<Duration> _send(Outgoing outgoing) async {
    final network = _calls.transport.network;
    try {
      final files = [...outgoing.uploads];
      for (final (index, file) in outgoing.uploads.indexed) {
        if (file.id.isNotEmpty) continue;
        files[index] = _withId(file, await _upload(outgoing, index, network));
        // A retry of the message must name the same files.
        await _replace(outgoing, (one) {
          // Another isolate may have uploaded and sent it while this one was paused.
          if (one.uploads[index].id.isNotEmpty) throw cancelled;
          return answered(one, uploads: List.unmodifiable(files));
        });
      }
      await _post(outgoing, files, network);
    } on RingsetException catch (error) {
      if (!_isFinal(error)) rethrow;
      // The server deletes an upload that no message has used within a day.
      if (error.code == ErrorCode.fileNotAttachable &&
          outgoing.uploads.any((file) => file.id.isNotEmpty)) {
        final files = [for (final file in outgoing.uploads) _withId(file, '')];
        await _replace(outgoing, (one) => answered(one, uploads: List.unmodifiable(files)));
      } else {
        await _replace(outgoing, (one) => answered(one, error: error));
        _emit(SendFailed(answered(outgoing, error: error)));
      }
    }
    return Duration.zero;
  }

  /// Uploads one stored attachment of a message, and returns its id.
  Future<String> _upload(Outgoing outgoing, int index, Cancellation network) async {
    final file = outgoing.uploads[index];
    final ended = Completer<void>();
    final upload = _uploading[outgoing] = Cancellation()..onCancel(ended.complete);
    final remove = network.onCancel(upload.cancel);
    try {
      final parts = await _replica.change(
        () => _replica.readUpload(uploadKeys(_keyOf(outgoing) ?? (throw cancelled), index, file)),
      );
      final uploaded = await Files(_calls, outgoing.session).uploadStream(
        () => Stream.fromIterable(parts),
        name: file.name,
        type: file.type,
        sizeBytes: file.sizeBytes ?? 0,
        onProgress: (doneBytes, _) => _emit(UploadProgressed(outgoing, index, doneBytes)),
        cancel: ended.future,
      );
      return uploaded.id;
    } finally {
      remove();
      _uploading.remove(outgoing);
    }
  }

  Attachment _withId(Attachment file, String id) =>
      Attachment.fromJson({...file.toJson(), 'id': id});

  Future<void> _post(Outgoing outgoing, List<Attachment> uploaded, Cancellation network) async {
    final files = [
      for (final file in [...outgoing.content.files, ...uploaded]) file.toJson(),
    ];
    final content = {...outgoing.content.toJson(), if (files.isNotEmpty) 'files': files};
    final isPlain = content.keys.every((name) => name == 'text');
    final request = {
      // The server refuses the message if another user has signed in before it is sent.
      'from': _replica.device.uid,
      'session': outgoing.session,
      'clientId': outgoing.id,
      if (!_fresh.remove(outgoing.id)) 'deferred': true,
      if (isPlain) 'text': outgoing.text else 'content': content,
    };
    _sending.add(outgoing.id);
    try {
      // A transaction that is in progress may fail, or may discard the message.
      if (await _replica.change(() => _keyOf(outgoing)) == null) return;
      final sent = await _calls.attempt(
        'send-message',
        request,
        SentMessage.fromJson,
        cancellation: network,
      );
      await _replace(outgoing, (one) => answered(one, msgid: sent.msgid));
    } finally {
      _sending.remove(outgoing.id);
    }
  }

  Future<Duration> _sendRead(String key, int msgid) async {
    final space = key.indexOf(' ');
    final (root, session) = (int.parse(key.substring(0, space)), key.substring(space + 1));
    final request = {'session': session, 'msgid': msgid, if (root > 0) 'thread': root};
    try {
      final state = await _calls.attempt(
        'mark-read',
        request,
        ReadState.fromJson,
        cancellation: _calls.transport.network,
      );
      final listed = _replica.conversations[session];
      if (state.readTo < msgid && listed != null && listed.latestMsgid < msgid) {
        // The message is from a page of its home set, and has not reached the user's set yet.
        throw const RingsetException(ErrorCode.timeout, 'the message is already being sent');
      }
      // The event of the conversation removes the cursor, so that its count does not flicker.
      if (root == 0 && listed != null && state.readTo >= msgid && listed.readTo < msgid) {
        _confirmedReads[key] = msgid;
        return _readInterval;
      }
    } on RingsetException catch (error) {
      if (!_isFinal(error)) rethrow;
    }
    await _replica.change(() => _replica.reads[key] == msgid ? _replica.reads[key] = null : null);
    return _readInterval;
  }

  /// Whether the server has refused the request itself. Other errors concern the whole client.
  bool _isFinal(RingsetException error) =>
      !error.mayRetry &&
      !isRefusedSecret(error) &&
      !const [
        ErrorCode.cancelled,
        ErrorCode.clientClosed,
        ErrorCode.internal,
        ErrorCode.storeFailed,
        ErrorCode.storeDamaged,
      ].contains(error.code);

  String? _keyOf(Outgoing outgoing) => _replica.outbox.rows.entries
      .where((row) => row.value.id == outgoing.id && row.value.session == outgoing.session)
      .firstOrNull
      ?.key;

  Future<void> _replace(Outgoing outgoing, Outgoing Function(Outgoing) next) => _replica.change(() {
    if (_keyOf(outgoing) case final key?) _replica.outbox[key] = next(_replica.outbox[key]!);
  });

  /// A copy that the application cannot change any more.
  Outgoing _checked(Outgoing outgoing) {
    try {
      final text = encodeOutgoing(outgoing);
      if (utf8.encode(text).length <= _contentBytesMax) return decodeOutgoing(text);
    } on JsonUnsupportedObjectError catch (error) {
      throw invalidArgument('the content is not JSON: ${error.unsupportedObject}');
    }
    throw const RingsetException(ErrorCode.bodyTooLarge, 'the message is larger than 1 MiB');
  }
}
