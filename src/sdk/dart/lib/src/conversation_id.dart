import 'dart:convert';

import 'exception.dart';
import 'generated/error_code.dart';
import 'value.dart';

/// Names a conversation: by the other user, by the name of a group, or by its id.
final class ConversationId with Value {
  /// The conversation with this user.
  const ConversationId.user(String uid) : _name = uid, _prefix = 'p2p/';

  /// The conversation of this group.
  const ConversationId.group(String name) : _name = name, _prefix = 'group/';

  /// The conversation with this id, which is `session` of a conversation, a message or an event.
  const ConversationId.session(String session) : _name = session, _prefix = '';

  final String _name;
  final String _prefix;

  /// A group equals its session. A user does not, because that session also names the reader.
  @override
  Map<String, Object?> get properties => switch (_prefix) {
    'p2p/' => {'user': _name},
    'group/' => {'group': _name},
    _ when isGroup(_name) => {'group': _unescape(_name.substring('group/'.length))},
    _ => {'session': _name},
  };
}

final _controlCharacters = RegExp(r'\p{Cc}|\p{Cs}', unicode: true);

/// Throws BAD_UID unless the text can be a uid or the name of a group.
String checkName(String name) {
  if (name.isNotEmpty && !_controlCharacters.hasMatch(name) && utf8.encode(name).length <= 64) {
    return name;
  }
  throw const RingsetException(
    ErrorCode.badUid,
    'a uid or a name must be 1 to 64 bytes, without control characters',
  );
}

String _escape(String name) => checkName(name).replaceAll('%', '%25').replaceAll('/', '%2F');

String _unescape(String text) => text.replaceAll('%2F', '/').replaceAll('%25', '%');

/// The id of a conversation of [uid]. Throws BAD_UID and BAD_SESSION.
String sessionOf(String uid, ConversationId id) {
  final ConversationId(_name: name, _prefix: prefix) = id;
  if (prefix == 'group/') return '$prefix${_escape(name)}';
  if (prefix == 'p2p/') return '$prefix${([uid, name]..sort()).map(_escape).join('/')}';
  final last = _unescape(name.split('/').last);
  final named = isGroup(name)
      ? ConversationId.group(last)
      : ConversationId.user(peerOf(uid, name)!);
  if (sessionOf(uid, named) == name) return name;
  throw RingsetException(ErrorCode.badSession, '$name is not a conversation of $uid');
}

/// Whether the id is that of a group.
bool isGroup(String session) => session.startsWith('group/');

/// The other member of a direct conversation, and null for a group.
String? peerOf(String uid, String session) => isGroup(session)
    ? null
    : session.split('/').skip(1).map(_unescape).firstWhere((one) => one != uid, orElse: () => uid);
