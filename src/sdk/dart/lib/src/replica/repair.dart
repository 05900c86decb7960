import 'dart:convert';
import 'dart:math';

import '../generated/types.dart';
import '../store/store.dart';
import '../value.dart';
import 'device.dart';
import 'outgoing.dart';

/// What a damaged store has lost, apart from its copies of what the server has.
final class StoreDamage with Value {
  /// Creates a report.
  const StoreDamage({required this.lostSignIn, required this.lostUnsent});

  /// Whether the user has to sign in again.
  final bool lostSignIn;

  /// The number of unsent messages that are lost; null if it is unknown.
  final int? lostUnsent;

  @override
  Map<String, Object?> get properties => {'lostSignIn': lostSignIn, 'lostUnsent': lostUnsent};
}

/// The prefixes of the rows that only the device has, apart from the files of the outbox.
const vitalPrefixes = ['device/', 'outbox/', 'read/'];

/// Rebuilds a damaged store from its sign-in and its outbox. The server has everything else.
///
/// [known] has the rows with [vitalPrefixes], if the client has read them before the damage.
Future<StoreDamage> repair(DurableStore store, Map<String, String>? known) async {
  final rows =
      known ??
      {
        for (final prefix in vitalPrefixes)
          for (final (key, value) in await store.salvage(prefix)) key: value,
      };
  final found = _orNull(() => Device.decode(rows['device/']!));
  final device = (found ?? Device())..forgetPosition();
  final kept = blankEntries;
  final parts = {for (final (key, value) in await store.salvage('upload/')) key: value};
  var readable = 0;
  for (final MapEntry(:key, :value) in rows.entries) {
    if (key.startsWith('read/') && found != null && int.tryParse(value) != null) kept[key] = value;
    final number = RegExp(r'^outbox/(\d{16})$').firstMatch(key)?[1];
    final outgoing = number == null ? null : _orNull(() => decodeOutgoing(value));
    if (outgoing == null) continue;
    if (found == null) {
      // Without its owner, a message could go to another server, or in the name of another user.
      if ((jsonDecode(value) as Json)['owner'] case [final String server, final String uid]) {
        device
          ..server = server
          ..uid = uid;
      } else {
        continue;
      }
    }
    readable++;
    if (outgoing.msgid != null) continue;
    kept[key] = value;
    for (final (index, file) in outgoing.uploads.indexed) {
      kept.addAll({for (final part in uploadKeys(number!, index, file)) part: ?parts[part]});
    }
  }
  final count = device.outboxCount;
  device.outboxCount = kept.keys.where((key) => key.startsWith('outbox/')).length;
  await store.reset({...kept, 'device/': device.encode()});
  return StoreDamage(
    lostSignIn: found == null,
    lostUnsent: count == null ? null : max(0, count - readable),
  );
}

T? _orNull<T>(T Function() decode) {
  try {
    return decode();
  } catch (_) {
    return null;
  }
}
