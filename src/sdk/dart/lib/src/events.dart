import 'generated/types.dart';
import 'replica/outgoing.dart';
import 'value.dart';

/// Something that has happened. The store has its result when the event is emitted.
///
/// Events suit sounds and notifications. Build screens from the snapshots: an event is not repeated
/// if the application is killed before it has handled it.
sealed class ClientEvent with Value {
  const ClientEvent();
}

/// A new message, also one of this user, and also one that was sent while the device was off.
final class MessageReceived extends ClientEvent {
  /// Creates the event.
  const MessageReceived(this.message);

  /// The message.
  final Message message;

  @override
  Map<String, Object?> get properties => {'message': message};
}

/// A message was edited, recalled or pinned, or its reactions or replies have changed.
final class MessageChanged extends ClientEvent {
  /// Creates the event.
  const MessageChanged(this.message);

  /// The message as it is now.
  final Message message;

  @override
  Map<String, Object?> get properties => {'message': message};
}

/// Retention has deleted a range of messages.
final class MessagesDeleted extends ClientEvent {
  /// Creates the event.
  const MessagesDeleted(this.session, this.firstMsgid, this.lastMsgid);

  /// The id of the conversation.
  final String session;

  /// The first msgid of the range.
  final int firstMsgid;

  /// The last msgid of the range.
  final int lastMsgid;

  @override
  Map<String, Object?> get properties => {
    'session': session,
    'firstMsgid': firstMsgid,
    'lastMsgid': lastMsgid,
  };
}

/// A range of messages cannot be delivered. The history has those that still exist.
final class MessagesMissed extends ClientEvent {
  /// Creates the event.
  const MessagesMissed(this.session, this.firstMsgid, this.lastMsgid);

  /// The id of the conversation.
  final String session;

  /// The first msgid of the range.
  final int firstMsgid;

  /// The last msgid of the range.
  final int lastMsgid;

  @override
  Map<String, Object?> get properties => {
    'session': session,
    'firstMsgid': firstMsgid,
    'lastMsgid': lastMsgid,
  };
}

/// The members or the settings of a group have changed.
final class GroupChanged extends ClientEvent {
  /// Creates the event.
  const GroupChanged({
    required this.group,
    required this.action,
    required this.by,
    required this.uids,
  });

  /// The name of the group.
  final String group;

  /// `create`, `update`, `add`, `join`, `leave`, `remove`, `role`, `mute`, `dissolve`, `request` or
  /// `decline`.
  final String action;

  /// The user who has made the change. Empty for a back end.
  final String by;

  /// The users whose membership, role or mute has changed.
  final List<String> uids;

  @override
  Map<String, Object?> get properties => {'group': group, 'action': action, 'by': by, 'uids': uids};
}

/// The cluster or this device has gone back in time, or the device was off for 30 days. The client
/// has deleted its copies of messages, and reads them again when they are needed. Those that the
/// server has lost appear in `lostMessages`.
final class HistoryReset extends ClientEvent {
  /// Creates the event.
  const HistoryReset();

  @override
  Map<String, Object?> get properties => {};
}

/// The server has refused a message. It stays in the outbox until it is retried or discarded.
final class SendFailed extends ClientEvent {
  /// Creates the event.
  const SendFailed(this.outgoing);

  /// The message, with its [Outgoing.error].
  final Outgoing outgoing;

  @override
  Map<String, Object?> get properties => {'outgoing': outgoing};
}

/// A part of a file in the outbox was uploaded. A retry begins again at 0.
final class UploadProgressed extends ClientEvent {
  /// Creates the event.
  const UploadProgressed(this.outgoing, this.index, this.doneBytes);

  /// The message.
  final Outgoing outgoing;

  /// The position of the file in [Outgoing.uploads].
  final int index;

  /// The number of bytes so far.
  final int doneBytes;

  @override
  Map<String, Object?> get properties => {
    'outgoing': outgoing,
    'index': index,
    'doneBytes': doneBytes,
  };
}
