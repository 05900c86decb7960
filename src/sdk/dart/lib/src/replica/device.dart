import 'dart:convert';

import '../generated/types.dart';
import '../net/transport.dart';

/// The secrets of a sign-in. `renewAtMs` is a time of the wall clock.
typedef SignIn = ({String token, String renewal, int renewAtMs});

/// Who this device is, and how far it has received.
final class Device {
  /// A new device without a user.
  Device();

  /// Reads the result of [encode].
  Device.decode(String text) {
    final json = jsonDecode(text) as Json;
    uid = json['uid'] as String;
    name = json['name'] as String;
    key = json['key'] as String;
    position = json['position'] as String?;
    isListOutdated = json['isListOutdated'] as bool;
    server = json['server'] as String?;
    isExpired = json['isExpired'] == true;
    clockLeadMs = json['clockLeadMs'] as int? ?? 0;
    outboxCount = json['outboxCount'] as int?;
    if (json['signIn'] case [final String token, final String renewal, final int renewAtMs]) {
      signIn = (token: token, renewal: renewal, renewAtMs: renewAtMs);
    }
  }

  /// The user whose data the store has. Empty before the first sign-in.
  String uid = '';

  /// `device` of the calls.
  String name = randomName();

  /// Lets the entry point recognize this device while others guess the user's password.
  String key = randomName() + randomName();

  /// Null without a sign-in, and with a `TokenSource`.
  SignIn? signIn;

  /// Whether the server has refused [signIn] without revoking it. The device keeps the secret, to
  /// learn of a later revocation.
  bool isExpired = false;

  /// The addresses of the server that the data belongs to. Null in a store of version 2.2.0.
  String? server;

  /// How far the clock of the device is ahead of the server's.
  int clockLeadMs = 0;

  /// The number of rows of the outbox, from which a repair learns how many are lost.
  int? outboxCount;

  /// `since` of the next call of `sync`.
  String? position;

  /// Whether the list of conversations must be read before the next call of `sync`.
  bool isListOutdated = true;

  /// Whether [signIn] can get tokens.
  bool get hasValidSignIn => signIn != null && !isExpired;

  /// Makes the next call of `sync` begin without any knowledge.
  void forgetPosition() {
    position = null;
    isListOutdated = true;
    name = randomName();
  }

  /// The stored form.
  String encode() => jsonEncode({
    'uid': uid,
    'name': name,
    'key': key,
    'server': server,
    'isExpired': isExpired,
    'clockLeadMs': clockLeadMs,
    'outboxCount': outboxCount,
    'position': position,
    'isListOutdated': isListOutdated,
    if (signIn case final one?) 'signIn': [one.token, one.renewal, one.renewAtMs],
  });
}
