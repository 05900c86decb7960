import 'dart:async';

import 'events.dart';
import 'exception.dart';
import 'generated/error_code.dart';
import 'generated/types.dart';
import 'net/calls.dart';
import 'net/transport.dart';
import 'replica/apply.dart';
import 'replica/lost.dart';
import 'replica/replica.dart';
import 'status.dart';

/// Proxies close a silent connection after a minute.
const _waitSeconds = 50;

/// A device that is always behind sends its outbox after this number of answers.
const _catchUpAnswers = 20;

/// The `Date` of an answer is rounded and delayed, so a smaller difference of clocks is ignored.
const _clockToleranceMs = 5000;

/// The users and the conversations that the application shows.
typedef Interests = ({List<String> watch, List<String> watchGroups, List<String> shown});

/// What a [Receiver] reports.
abstract interface class ReceiverListener {
  /// What the next call asks for.
  Interests get interests;

  /// An answer is stored.
  void onAnswer(SyncResponse answer, List<ClientEvent> events);

  /// The state has changed. After [ClientState.stopped], the receiver has ended.
  void onStatus(ClientState state, [RingsetException? error]);
}

/// Calls `sync` in a loop, from a start or a `resume` until the next pause.
final class Receiver {
  /// Starts the loop. [_poller] tells the server which of two programs with one store is newer.
  Receiver(this._calls, this._replica, this._listener, this._deviceClass, this._poller) {
    unawaited(_run());
  }

  final Calls _calls;
  final Replica _replica;
  final ReceiverListener _listener;
  final String _deviceClass;
  final String _poller;
  final _stopping = Cancellation();

  /// Ends the call that waits for events; null while no call waits.
  Cancellation? _waiting;
  String _askedFor = '';
  bool _isCurrent = false;
  bool _isChecking = false;
  int _answers = 0;

  /// Whether the device has caught up, or has tried for so long that its outbox must not wait.
  bool get maySend => _isCurrent || _answers >= _catchUpAnswers;

  /// Ends the loop. It changes and reports nothing afterwards.
  void stop() => _stopping.cancel();

  /// Replaces the waiting call if the interests have changed.
  void checkInterests() {
    if ('${_listener.interests}' != _askedFor) _waiting?.cancel();
  }

  Future<void> _run() async {
    for (var failures = 0; !_stopping.isCancelled;) {
      try {
        await _receive();
        failures = 0;
      } catch (thrown) {
        final error = coded(thrown);
        if (_stopping.isCancelled || error.code == ErrorCode.cancelled) continue;
        if (!error.mayRetry) return _listener.onStatus(ClientState.stopped, error);
        _isCurrent = false;
        _answers = 0;
        // One failure is no outage: a proxy may have closed an idle connection.
        _listener.onStatus(++failures == 1 ? ClientState.connecting : ClientState.offline, error);
        await _stopping.pause(backoff(failures, error));
      }
    }
  }

  Future<void> _receive() async {
    // Messages that were acknowledged before this call are in its answer, or in no later one.
    // The transaction also reads the position that another isolate may have stored.
    final acknowledged = await _change(
      () async => {
        for (final one in _replica.outbox.rows.values)
          if (one.msgid != null) one.id,
      },
    );
    final answer = await _sync();
    final events = await _change(() {
      if (answer.events.isEmpty) {
        _replica.outbox.removeWhere((_, one) => acknowledged.contains(one.id));
      }
      final device = _replica.device;
      final leadMs = _calls.transport.clockLeadMs ?? device.clockLeadMs;
      if ((leadMs - device.clockLeadMs).abs() > _clockToleranceMs) device.clockLeadMs = leadMs;
      return _replica.applySync(answer);
    });
    // The events are stored, so they are reported also after a stop.
    _listener.onAnswer(answer, events);
    if (_replica.device.isListOutdated) await _readList();
    _isCurrent |= answer.isCurrent == true;
    _answers++;
    if (_stopping.isCancelled) return;
    _listener.onStatus(_isCurrent ? ClientState.online : ClientState.connecting);
    if (_isCurrent && !_isChecking) _checkLost().ignore();
  }

  /// Reduces the copies from before a reset to those that the server has lost. It runs beside the
  /// loop, because a conversation's set may be down. The next answer retries what has failed.
  Future<void> _checkLost() async {
    _isChecking = true;
    try {
      for (final MapEntry(:key, value: copies) in _replica.lost.rows.entries.toList()) {
        final messages = copies.isChecked ? null : await _lostOf(copies.messages);
        if (messages == null) continue;
        await _change(() async {
          if (_replica.lost[key] != copies) return;
          _replica.lost[key] = messages.isEmpty ? null : (isChecked: true, messages: messages);
        });
      }
    } finally {
      _isChecking = false;
    }
  }

  Future<List<Message>?> _lostOf(List<Message> copies) async {
    try {
      return await findLost(
        copies,
        (msgid) => _calls.attempt(
          'list-messages',
          {'session': copies.first.session, 'afterMsgid': msgid - 1, 'limit': 1},
          ListMessagesResponse.fromJson,
          cancellation: _stopping,
        ),
      );
    } on RingsetException catch (error) {
      return switch (error.code) {
        // The group itself was created after the backup.
        ErrorCode.groupNotFound => copies,
        ErrorCode.notMember || ErrorCode.groupClosed || ErrorCode.forbidden => const [],
        _ => null,
      };
    }
  }

  Future<SyncResponse> _sync() async {
    final interests = _listener.interests;
    final waitSeconds = _isCurrent ? _waitSeconds : 0;
    final call = Cancellation();
    final remove = _stopping.onCancel(call.cancel);
    _askedFor = '$interests';
    if (_isCurrent) _waiting = call;
    final request = {
      'uid': _replica.device.uid,
      'device': _replica.device.name,
      'since': ?_replica.device.position,
      'poller': _poller,
      'deviceClass': _deviceClass,
      'waitSeconds': waitSeconds,
      'include': const ['conversations', 'typing', 'presence', 'profiles'],
      'passive': true,
      'watch': interests.watch,
      if (interests.watchGroups.isNotEmpty) 'watchGroups': interests.watchGroups,
      'shown': interests.shown,
    };
    try {
      final timeout = Duration(seconds: waitSeconds + 20);
      const read = SyncResponse.fromJson;
      return await _calls.attempt('sync', request, read, timeout: timeout, cancellation: call);
    } finally {
      _waiting = null;
      remove();
    }
  }

  /// No call of `sync` runs meanwhile, so each later event is newer than the list.
  Future<void> _readList() async {
    final known = _replica.conversations.rows.values.fold(0, (sum, one) => sum + one.checksum);
    final list = <Conversation>[];
    ListConversationsResponse? page;
    do {
      page = await _calls.attempt(
        'list-conversations',
        {
          'limit': conversationsMax - list.length,
          if (page == null) 'knownChecksum': known else 'pageToken': page.nextPageToken,
        },
        ListConversationsResponse.fromJson,
        cancellation: _stopping,
      );
      final isUnchanged = page!.isUnchanged == true;
      list.addAll(isUnchanged ? _replica.conversations.rows.values : page.conversations);
    } while (page.nextPageToken != null && list.length < conversationsMax);
    await _change(() async {
      await _replica.applyList(list);
      _replica.device.isListOutdated = false;
    });
  }

  Future<T> _change<T>(Future<T> Function() edit) =>
      _replica.change(() => _stopping.isCancelled ? throw cancelled : edit());
}
