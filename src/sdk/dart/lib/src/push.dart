import 'dart:convert';

import 'generated/api.dart';
import 'generated/types.dart';
import 'net/calls.dart';
import 'replica/replica.dart';

/// The service that wakes an application.
enum PushService {
  /// Apple Push Notification service. Its token is hexadecimal.
  apns,

  /// Firebase Cloud Messaging.
  fcm,
}

/// The push subscription of this device. The cluster notifies it while it is paused or off.
///
/// Subscribe after the client was online once, and again at each start: that extends the
/// subscription. It ends with the sign-in. Calls throw PUSH_DISABLED if the operator has not set up
/// the service.
interface class Push {
  /// Applications get this from `RingsetClient.push`.
  const Push(this._calls, this._replica);

  final Calls _calls;
  final Replica _replica;

  /// Subscribes with the [token] of an application. Without [showsText], notifications lack the
  /// message. With [dataOnly], FCM sends Android data messages, which the application must show.
  Future<void> subscribe(
    PushService service,
    String token, {
    bool showsText = true,
    bool dataOnly = false,
  }) => _send('subscribe-push', {
    'service': service.name,
    'token': token,
    'showsText': showsText,
    if (dataOnly) 'dataOnly': true,
  });

  /// Subscribes with an [endpoint] of UnifiedPush, and its keys in Base64url (RFC 8291).
  Future<void> subscribeEndpoint(
    String endpoint, {
    required String p256dh,
    required String auth,
    bool showsText = true,
  }) => _send('subscribe-push', {
    'endpoint': endpoint,
    'keys': {'p256dh': p256dh, 'auth': auth},
    'showsText': showsText,
  });

  /// The public VAPID key of the cluster, which UnifiedPush may ask for.
  Future<String> key() async =>
      _calls.entry('POST', 'get-push-key', (json) => json['key'] as String, {});

  /// Reads the message of a notification from the server, even while the client is paused.
  ///
  /// [data] is the data of FCM, the user info of APNs, or the JSON of UnifiedPush. Returns null if
  /// it names no message for this user, or if the message is gone.
  Future<Message?> messageOf(Map<Object?, Object?> data) async {
    Object? payload = data['ringset'] ?? data;
    try {
      if (payload is String) payload = jsonDecode(payload);
    } on FormatException {
      return null;
    }
    if (payload case {
      'type': 'message',
      'uid': final uid,
      'session': final String session,
      'msgid': final int msgid,
    } when uid == _replica.device.uid && msgid > 0) {
      final page = await Api(
        _calls.api,
      ).listMessages(session: session, afterMsgid: msgid - 1, limit: 1);
      return page.messages.where((one) => one.msgid == msgid && !one.recalled).firstOrNull;
    }
    return null;
  }

  /// Ends the subscription.
  Future<void> unsubscribe() => _send('unsubscribe-push', {});

  Future<void> _send(String method, Json body) async {
    final deviceId = 'http:${_replica.device.name}';
    await _calls.entry('POST', method, (_) {}, {...body, 'deviceId': deviceId});
  }
}
