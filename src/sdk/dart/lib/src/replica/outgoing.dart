import 'dart:convert';

import '../exception.dart';
import '../generated/error_code.dart';
import '../generated/types.dart';
import '../value.dart';
import 'device.dart';

/// A message in the outbox. It leaves the outbox when the conversation has it.
final class Outgoing with Value {
  /// Creates a value. Applications need this only in their tests.
  const Outgoing({
    required this.id,
    required this.session,
    required this.content,
    this.createdAtMs = 0,
    this.uploads = const [],
    this.msgid,
    this.error,
  });

  /// Identifies it, also at the server. A message with the same id is stored once.
  final int id;

  /// The id of its conversation.
  final String session;

  /// Its text, files, thread and other fields.
  final Content content;

  /// The files that the store keeps for it. The id of each is empty until it is uploaded.
  final List<Attachment> uploads;

  /// When the user wrote it, in milliseconds since 1970.
  final int createdAtMs;

  /// Its position, once the server has stored it.
  final int? msgid;

  /// Why the server has refused it. Null while the client keeps trying.
  final RingsetException? error;

  /// The text of [content].
  String get text => content.text ?? '';

  @override
  Map<String, Object?> get properties => {
    'id': id,
    'session': session,
    'content': content,
    'uploads': uploads,
    'createdAtMs': createdAtMs,
    'msgid': msgid,
    'error': error?.code,
  };
}

/// The message after an answer of the server. Without [msgid] and [error], it is sent again.
Outgoing answered(Outgoing one, {int? msgid, RingsetException? error, List<Attachment>? uploads}) =>
    Outgoing(
      id: one.id,
      session: one.session,
      content: one.content,
      createdAtMs: one.createdAtMs,
      uploads: uploads ?? one.uploads,
      msgid: msgid,
      error: error,
    );

/// The size of the parts in which a file is stored. Android cannot read a row above 2 MB.
const uploadPartBytes = 256 << 10;

/// The keys of the parts of the file at [index], in the message with this key in the outbox.
List<String> uploadKeys(String key, int index, Attachment file) => [
  for (var part = 0; part * uploadPartBytes < (file.sizeBytes ?? 0); part++)
    'upload/$key/$index/$part/',
];

/// The stored form of a message. It names its [owner], in case the row of the device is damaged.
String encodeOutgoing(Outgoing one, [Device? owner]) => jsonEncode({
  if (owner != null) 'owner': [owner.server, owner.uid],
  'uploads': [for (final file in one.uploads) file.toJson()],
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
  return Outgoing(
    id: json['id'] as int,
    session: json['session'] as String,
    content: Content.fromJson(json['content'] as Json),
    createdAtMs: json['createdAtMs'] as int,
    uploads: List.unmodifiable([
      for (final file in json['uploads'] as List<Object?>? ?? const [])
        Attachment.fromJson(file as Json),
    ]),
    msgid: json['msgid'] as int?,
    error: switch (json['error']) {
      [final String code, final String message, final bool mayBeDone] => RingsetException(
        ErrorCode(code),
        message,
        mayBeDone: mayBeDone,
      ),
      _ => null,
    },
  );
}
