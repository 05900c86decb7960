import '../clock.dart';
import '../conversation_id.dart';
import '../events.dart';
import '../generated/types.dart';
import 'history.dart';
import 'replica.dart';

/// The changes that answers of the server make to a replica. Each must run in [Replica.change].
///
/// The server sends the present state of each conversation and message that has changed, so
/// nothing here computes a count, or the result of an edit or a reaction.
extension Answers on Replica {
  /// Stores the events of `sync` together with its position. Returns those for the application.
  Future<List<ClientEvent>> applySync(SyncResponse answer) async {
    final emitted = <ClientEvent>[];
    for (final event in answer.events) {
      if (await _apply(event) case final one?) emitted.add(one);
    }
    device.position = answer.next;
    return emitted;
  }

  /// Replaces the list of conversations.
  Future<void> applyList(List<Conversation> list) async {
    final listed = {for (final one in list) one.session};
    for (final session in {...conversations.rows.keys, ...sessions}.difference(listed)) {
      await _applyConversation(session, null);
    }
    for (final one in list) {
      await _applyConversation(one.session, one);
    }
  }

  /// Begins the read of older messages. The device keeps those of a group only for a member.
  Future<(History, PageRead)> beginRead(String session, int? thread) async {
    final history = await this.history(session);
    final isVolatile = isGroup(session) && conversations[session]?.membership != 'member';
    if (isVolatile != history.isVolatile) history.clear();
    history.isVolatile = isVolatile;
    return (history, history.beginRead(thread));
  }

  /// The msgid up to which the user has cleared a conversation.
  int clearedTo(String session) => conversations[session]?.settings.clearedTo ?? 0;

  Future<ClientEvent?> _apply(Event event) async {
    final Event(:session, :message, :firstMsgid, :lastMsgid) = event;
    if (event.msgid > 0) _removeSent(event);
    switch (event.type) {
      case 'message' when message != null:
        if (message.msgid <= clearedTo(session)) return null;
        final history = await this.history(session);
        if (history.isVolatile) history.clear();
        history
          ..usedAtMs = wallMs()
          ..append(message);
        return MessageReceived(message);
      case 'update' when message != null:
        (await history(session)).update(message);
        return MessageChanged(message);
      case 'update':
        (await history(session)).forgetThrough(event.target ?? 0);
      case 'delete' when firstMsgid != null && lastMsgid != null:
        (await history(session)).delete(firstMsgid, lastMsgid);
        deleteLost((one) => one.session == session && one.msgid <= lastMsgid);
        return MessagesDeleted(session, firstMsgid, lastMsgid);
      case 'gap' || 'skip' when firstMsgid != null && lastMsgid != null:
        (await history(session)).forgetThrough(lastMsgid);
        if (event.type == 'gap') return MessagesMissed(session, firstMsgid, lastMsgid);
      case 'group':
        return _applyGroup(event);
      case 'conversation':
        await _applyConversation(session, event.conversation);
      case 'profile':
        profiles[event.from] = (profile: event.profile, readAtMs: wallMs());
      case 'outdated':
        device.isListOutdated = true;
      case 'reset':
        await _keepCopies();
        await clearMessages();
        conversations.removeWhere((_, _) => true);
        outbox.removeWhere((_, one) => one.msgid != null);
        device.isListOutdated = true;
        return const HistoryReset();
    }
    return null;
  }

  /// The server may have lost some of the stored messages, and the receiver finds out which.
  Future<void> _keepCopies() async {
    for (final session in sessions) {
      final stored = await history(session);
      final messages = stored.all.where((one) => !one.recalled).toList();
      if (messages.isEmpty || stored.isVolatile) continue;
      lost['$session ${messages.last.atMs}'] = (isChecked: false, messages: messages);
    }
  }

  /// The event of the user's own message may come before the answer to its request, or replace a
  /// lost one.
  void _removeSent(Event event) {
    if (outbox.rows.isEmpty) return;
    outbox.removeWhere(
      (_, one) =>
          one.session == event.session &&
          (one.id == event.clientId || (one.msgid ?? event.msgid + 1) <= event.msgid),
    );
  }

  Future<ClientEvent> _applyGroup(Event event) async {
    final Event(:session, :action, :uids) = event;
    // A former member gets no recalls, and a new one may read more than before.
    if (const ['add', 'join', 'leave', 'remove'].contains(action) && uids.contains(device.uid)) {
      (await history(session)).clear();
    }
    return GroupChanged(group: event.group ?? '', action: action ?? '', by: event.from, uids: uids);
  }

  Future<void> _applyConversation(String session, Conversation? next) async {
    final before = conversations[session];
    if (next == null) {
      conversations[session] = null;
      if (sessions.contains(session)) (await history(session)).clear();
      return;
    }
    if (before?.checksum == next.checksum) return;
    conversations[session] = next;
    final clearedTo = next.settings.clearedTo ?? 0;
    final isOutside = isGroup(session) && (next.membership != 'member' || next.dissolved == true);
    deleteLost((one) => one.session == session && (isOutside || one.msgid <= clearedTo));
    if (clearedTo > (before?.settings.clearedTo ?? 0)) {
      (await history(session)).delete(1, clearedTo);
    }
    if ((reads['0 $session'] ?? 0) <= next.readTo) reads['0 $session'] = null;
  }
}
