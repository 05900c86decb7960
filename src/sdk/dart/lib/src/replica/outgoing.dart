import 'dart:convert';

import '../exception.dart';
import '../generated/error_code.dart';
import '../generated/types.dart';

/// A message in the outbox. It leaves the outbox when the conversation has it.
final class Outgoing {
  const Outgoing._(this.id, this.session, this.content, this.createdAtMs, this.msgid, this.error);

  /// Identifies it, also at the server. A message with the same id is stored once.
  final int id;

  /// The id of its conversation.
  final String session;

  /// Its text, files, thread and other fields.
  final Content content;

  /// When the user wrote it, in milliseconds since 1970.
  final int createdAtMs;

  /// Its position, once the server has stored it.
  final int? msgid;

  /// Why the server has refused it. Null while the client keeps trying.
  final RingsetException? error;

  /// The text of [content].
  String get text => content.text ?? '';
}

/// A message that the user writes now.
Outgoing newOutgoing(int id, String session, Content content) =>
    Outgoing._(id, session, content, DateTime.now().millisecondsSinceEpoch, null, null);

/// The message after an answer of the server. Without arguments, it is sent again.
Outgoing answered(Outgoing one, {int? msgid, RingsetException? error}) =>
    Outgoing._(one.id, one.session, one.content, one.createdAtMs, msgid, error);

/// The stored form of a message.
String encodeOutgoing(Outgoing one) => jsonEncode({
  'id': one.id,
  'session': one.session,
  'content': one.content.toJson(),
  'createdAtMs': one.createdAtMs,
  'msgid': one.msgid,
  if (one.error case final error?) 'error': [error.code.name, error.message, error.mayBeDone],
});

/// Reads the result of [encodeOutgoing].
Outgoing decodeOutgoing(String text) {
  final json = jsonDecode(text) as Json;
  return Outgoing._(
    json['id'] as int,
    json['session'] as String,
    Content.fromJson(json['content'] as Json),
    json['createdAtMs'] as int,
    json['msgid'] as int?,
    switch (json['error']) {
      [final String code, final String message, final bool mayBeDone] => RingsetException(
        ErrorCode(code),
        message,
        mayBeDone: mayBeDone,
      ),
      _ => null,
    },
  );
}
