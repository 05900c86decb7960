// `npm run gen` writes this file. Do not edit it.
// dart format off
import 'dart:convert';
import 'dart:typed_data';

import 'types.dart';

/// Sends one call of the server API, and reads its answer.
typedef ApiCall = Future<T> Function<T>(
  String name, Json request, T Function(Json) read, {required bool hasEffects});

/// The methods of the server API, as the signed-in user. Each call needs a network, is retried for
/// some seconds, and takes effect once. It throws `RingsetException`.
interface class Api {
  /// Applications get this from `RingsetClient.api`.
  const Api(this._call);

  final ApiCall _call;

  /// Describes the caller's key, and lists the enabled features.
  Future<GetKeyResponse> getKey() => _call('get-key', {
  }, GetKeyResponse.fromJson, hasEffects: false);

  /// Replaces the content of a message of any age.
  ///
  /// * [to]: The other user.
  /// * [group]: The name of a group.
  /// * [session]: The id of a conversation.
  /// * [msgid]: The message to change.
  /// * [text]: A plain text.
  /// * [content]: Structured content.
  /// * [data]: Bytes.
  Future<void> editMessage({
    String? to,
    String? group,
    String? session,
    required int msgid,
    String? text,
    Content? content,
    Uint8List? data,
  }) => _call('edit-message', {
    if (to case final value?) 'to': value,
    if (group case final value?) 'group': value,
    if (session case final value?) 'session': value,
    'msgid': msgid,
    if (text case final value?) 'text': value,
    if (content case final value?) 'content': value.toJson(),
    if (data case final value?) 'data': base64Encode(value),
  }, (_) {}, hasEffects: true);

  /// Erases a message for all members, regardless of its sender and age.
  ///
  /// * [to]: The other user.
  /// * [group]: The name of a group.
  /// * [session]: The id of a conversation.
  /// * [msgid]: The message to erase.
  Future<void> recallMessage({
    String? to,
    String? group,
    String? session,
    required int msgid,
  }) => _call('recall-message', {
    if (to case final value?) 'to': value,
    if (group case final value?) 'group': value,
    if (session case final value?) 'session': value,
    'msgid': msgid,
  }, (_) {}, hasEffects: true);

  /// Adds a reaction to a message, on behalf of a member.
  ///
  /// * [to]: The other user.
  /// * [group]: The name of a group.
  /// * [session]: The id of a conversation.
  /// * [msgid]: The message.
  /// * [emoji]: One emoji.
  Future<void> addReaction({
    String? to,
    String? group,
    String? session,
    required int msgid,
    required String emoji,
  }) => _call('add-reaction', {
    if (to case final value?) 'to': value,
    if (group case final value?) 'group': value,
    if (session case final value?) 'session': value,
    'msgid': msgid,
    'emoji': emoji,
  }, (_) {}, hasEffects: true);

  /// Removes the reaction of a member.
  ///
  /// * [to]: The other user.
  /// * [group]: The name of a group.
  /// * [session]: The id of a conversation.
  /// * [msgid]: The message.
  /// * [emoji]: One emoji.
  Future<void> removeReaction({
    String? to,
    String? group,
    String? session,
    required int msgid,
    required String emoji,
  }) => _call('remove-reaction', {
    if (to case final value?) 'to': value,
    if (group case final value?) 'group': value,
    if (session case final value?) 'session': value,
    'msgid': msgid,
    'emoji': emoji,
  }, (_) {}, hasEffects: true);

  /// Lists all users who have reacted to a message with an emoji.
  ///
  /// * [to]: The other user.
  /// * [group]: The name of a group.
  /// * [session]: The id of a conversation.
  /// * [msgid]: The message.
  /// * [emoji]: One emoji.
  Future<ListReactorsResponse> listReactors({
    String? to,
    String? group,
    String? session,
    required int msgid,
    required String emoji,
  }) => _call('list-reactors', {
    if (to case final value?) 'to': value,
    if (group case final value?) 'group': value,
    if (session case final value?) 'session': value,
    'msgid': msgid,
    'emoji': emoji,
  }, ListReactorsResponse.fromJson, hasEffects: false);

  /// Lists the threads that a user follows, with their unread replies.
  Future<ListThreadsResponse> listThreads() => _call('list-threads', {
  }, ListThreadsResponse.fromJson, hasEffects: false);

  /// Reads the history of a conversation as one member sees it, with all edits applied. Without
  /// `afterMsgid` and `beforeMsgid`, it returns the newest messages.
  ///
  /// * [to]: The other user.
  /// * [group]: The name of a group.
  /// * [session]: The id of a conversation.
  /// * [afterMsgid]: Returns the oldest messages after this one; 0 for the beginning. To continue,
  /// pass the last msgid of the response, until a response has no messages.
  /// * [beforeMsgid]: Returns the newest messages before this one. To continue, pass the first
  /// msgid of the response.
  /// * [limit]: 1 to 200; default 50. A response may have fewer messages if they are large.
  /// * [thread]: Returns only this root and the replies in its thread.
  /// * [pageToken]: `nextPageToken` of the previous response, or empty for the first page. It
  /// replaces the value of `afterMsgid` or `beforeMsgid`. With this field, a page may be empty
  /// even if more pages follow.
  Future<ListMessagesResponse> listMessages({
    String? to,
    String? group,
    String? session,
    int? afterMsgid,
    int? beforeMsgid,
    int? limit,
    int? thread,
    String? pageToken,
  }) => _call('list-messages', {
    if (to case final value?) 'to': value,
    if (group case final value?) 'group': value,
    if (session case final value?) 'session': value,
    if (afterMsgid case final value?) 'afterMsgid': value,
    if (beforeMsgid case final value?) 'beforeMsgid': value,
    if (limit case final value?) 'limit': value,
    if (thread case final value?) 'thread': value,
    if (pageToken case final value?) 'pageToken': value,
  }, ListMessagesResponse.fromJson, hasEffects: false);

  /// Returns a short-lived URL from which an attachment can be downloaded with GET.
  ///
  /// * [session]: The conversation of the message.
  /// * [id]: The id of the file or thumbnail.
  Future<FileAddress> getFileAddress({
    required String session,
    required String id,
  }) => _call('get-file-address', {
    'session': session,
    'id': id,
  }, FileAddress.fromJson, hasEffects: false);

  /// Lists the conversations of a user: the pinned ones, then by their newest messages. A key with
  /// a tenant gets only the conversations within the tenant.
  ///
  /// * [limit]: 1 to 1,000; default 50.
  /// * [pageToken]: `nextPageToken` of the previous response.
  /// * [knownChecksum]: The sum of the `checksum` of the conversations that the caller has. If the
  /// page has the same sum, the response omits its conversations.
  /// * [prefix]: Lists only the groups whose names begin with this, such as `order-`.
  /// * [unreadOnly]: Lists only the conversations that have unread messages, or are marked as
  /// unread.
  /// * [withTotals]: Adds `totals` to the response. `prefix` and `unreadOnly` do that too.
  Future<ListConversationsResponse> listConversations({
    int? limit,
    String? pageToken,
    int? knownChecksum,
    String? prefix,
    bool? unreadOnly,
    bool? withTotals,
  }) => _call('list-conversations', {
    if (limit case final value?) 'limit': value,
    if (pageToken case final value?) 'pageToken': value,
    if (knownChecksum case final value?) 'knownChecksum': value,
    if (prefix case final value?) 'prefix': value,
    if (unreadOnly case final value?) 'unreadOnly': value,
    if (withTotals case final value?) 'withTotals': value,
  }, ListConversationsResponse.fromJson, hasEffects: false);

  /// Changes the settings that a user has for a conversation, on all devices of that user.
  ///
  /// * [to]: The other user.
  /// * [group]: The name of a group.
  /// * [session]: The id of a conversation.
  /// * [settings]: The settings that change.
  Future<void> updateConversation({
    String? to,
    String? group,
    String? session,
    required ConversationSettings settings,
  }) => _call('update-conversation', {
    if (to case final value?) 'to': value,
    if (group case final value?) 'group': value,
    if (session case final value?) 'session': value,
    'settings': settings.toJson(),
  }, (_) {}, hasEffects: true);

  /// Tells the other members that a user is typing. The signal is not stored, and may be lost.
  /// Send it every 3 s while the user types. It is dropped in a group of more than 50 members.
  ///
  /// * [to]: The other user.
  /// * [group]: The name of a group.
  /// * [session]: The id of a conversation.
  /// * [typing]: False if the member has stopped without sending a message. Default: true.
  Future<void> sendTyping({
    String? to,
    String? group,
    String? session,
    bool? typing,
  }) => _call('send-typing', {
    if (to case final value?) 'to': value,
    if (group case final value?) 'group': value,
    if (session case final value?) 'session': value,
    if (typing case final value?) 'typing': value,
  }, (_) {}, hasEffects: true);

  /// Moves the read cursor of a user forward, in a conversation or in one of its threads.
  ///
  /// * [to]: The uid of the other member.
  /// * [group]: The name of a group.
  /// * [session]: The id of a conversation.
  /// * [msgid]: All messages up to this one are read. A msgid above the newest one of the
  /// conversation has no effect.
  /// * [thread]: The msgid of the root of a thread, which has its own cursor.
  Future<ReadState> markRead({
    String? to,
    String? group,
    String? session,
    required int msgid,
    int? thread,
  }) => _call('mark-read', {
    if (to case final value?) 'to': value,
    if (group case final value?) 'group': value,
    if (session case final value?) 'session': value,
    'msgid': msgid,
    if (thread case final value?) 'thread': value,
  }, ReadState.fromJson, hasEffects: true);

  /// Follows or unfollows a thread on behalf of a user.
  ///
  /// * [group]: The name of the group.
  /// * [session]: The id of its conversation.
  /// * [thread]: The msgid of the root of the thread.
  /// * [following]: Default: true.
  Future<void> followThread({
    String? group,
    String? session,
    required int thread,
    bool? following,
  }) => _call('follow-thread', {
    if (group case final value?) 'group': value,
    if (session case final value?) 'session': value,
    'thread': thread,
    if (following case final value?) 'following': value,
  }, (_) {}, hasEffects: true);

  /// Schedules a message. It is sent once, as if the user sent it then: bans, blocks, the rules of
  /// the group and hooks apply. After a refusal it stays in the list, and the user gets a notice.
  ///
  /// * [to]: The uid of the recipient.
  /// * [group]: The name of a group.
  /// * [session]: The id of a conversation.
  /// * [text]: A plain text of at most 64 KiB.
  /// * [content]: A text with mentions, files or other parts.
  /// * [atMs]: The time, at most 366 days ahead.
  /// * [localTime]: Instead of `atMs`: a local time in `timeZone`, such as `2027-03-28T09:00`. A
  /// time that daylight saving time skips moves forward by the gap. For an ambiguous time, the
  /// earlier one is used.
  /// * [timeZone]: With `localTime`: a name such as `Europe/Berlin`.
  /// * [id]: With a user's token: the id of the new item, of 1 to 64 letters, digits, `_` and `-`.
  /// A call with an id that is in use has no effect.
  Future<ScheduledId> scheduleMessage({
    String? to,
    String? group,
    String? session,
    String? text,
    Content? content,
    int? atMs,
    String? localTime,
    String? timeZone,
    String? id,
  }) => _call('schedule-message', {
    if (to case final value?) 'to': value,
    if (group case final value?) 'group': value,
    if (session case final value?) 'session': value,
    if (text case final value?) 'text': value,
    if (content case final value?) 'content': value.toJson(),
    if (atMs case final value?) 'atMs': value,
    if (localTime case final value?) 'localTime': value,
    if (timeZone case final value?) 'timeZone': value,
    if (id case final value?) 'id': value,
  }, ScheduledId.fromJson, hasEffects: true);

  /// Sets a reminder. It arrives once, as an unread notice in the user's own notes.
  ///
  /// * [text]: What the reminder says.
  /// * [about]: The message to which it refers. The reminder has none of its text.
  /// * [atMs]: The time, at most 366 days ahead.
  /// * [localTime]: Instead of `atMs`: a local time in `timeZone`, such as `2027-03-28T09:00`. A
  /// time that daylight saving time skips moves forward by the gap. For an ambiguous time, the
  /// earlier one is used.
  /// * [timeZone]: With `localTime`: a name such as `Europe/Berlin`.
  /// * [id]: With a user's token: the id of the new item, of 1 to 64 letters, digits, `_` and `-`.
  /// A call with an id that is in use has no effect.
  Future<ScheduledId> createReminder({
    String? text,
    MessageRef? about,
    int? atMs,
    String? localTime,
    String? timeZone,
    String? id,
  }) => _call('create-reminder', {
    if (text case final value?) 'text': value,
    if (about case final value?) 'about': value.toJson(),
    if (atMs case final value?) 'atMs': value,
    if (localTime case final value?) 'localTime': value,
    if (timeZone case final value?) 'timeZone': value,
    if (id case final value?) 'id': value,
  }, ScheduledId.fromJson, hasEffects: true);

  /// Lists a user's pending and failed reminders and scheduled messages. A key with a tenant gets
  /// only those within the tenant.
  Future<ListScheduledResponse> listScheduled() => _call('list-scheduled', {
  }, ListScheduledResponse.fromJson, hasEffects: false);

  /// Changes the time or the content of a reminder or a scheduled message. A failed item is
  /// rescheduled. If it is too late, the problem is `ALREADY_SENT`.
  ///
  /// * [id]: Its id.
  /// * [text]: Replaces the whole content with plain text.
  /// * [content]: Replaces the content of a message.
  /// * [atMs]: The time, at most 366 days ahead.
  /// * [localTime]: Instead of `atMs`: a local time in `timeZone`, such as `2027-03-28T09:00`. A
  /// time that daylight saving time skips moves forward by the gap. For an ambiguous time, the
  /// earlier one is used.
  /// * [timeZone]: With `localTime`: a name such as `Europe/Berlin`.
  Future<void> updateScheduled({
    required String id,
    String? text,
    Content? content,
    int? atMs,
    String? localTime,
    String? timeZone,
  }) => _call('update-scheduled', {
    'id': id,
    if (text case final value?) 'text': value,
    if (content case final value?) 'content': value.toJson(),
    if (atMs case final value?) 'atMs': value,
    if (localTime case final value?) 'localTime': value,
    if (timeZone case final value?) 'timeZone': value,
  }, (_) {}, hasEffects: true);

  /// Cancels a reminder or a scheduled message. After a success it is never sent. If it is too
  /// late, the problem is `ALREADY_SENT`.
  ///
  /// * [id]: Its id.
  Future<void> cancelScheduled({
    required String id,
  }) => _call('cancel-scheduled', {
    'id': id,
  }, (_) {}, hasEffects: true);

  /// Finds the messages that a user may read and that contain all words, the newest first. Whole
  /// words match, ignoring case and accents; Chinese matches anywhere. A key with a tenant gets
  /// only messages of conversations within the tenant.
  ///
  /// * [words]: At most 256 bytes, with at least one letter or digit. May be empty with `from` or
  /// `hasFiles`.
  /// * [to]: Only the conversation with this user.
  /// * [group]: Only this group.
  /// * [session]: Only the conversation with this id.
  /// * [limit]: 1 to 100; default 20.
  /// * [pageToken]: `nextPageToken` of the previous response.
  /// * [from]: Only the messages of this uid.
  /// * [hasFiles]: Only messages with files.
  /// * [sinceMs]: Only messages from this time on.
  /// * [beforeMs]: Only messages before this time.
  Future<SearchMessagesResponse> searchMessages({
    String? words,
    String? to,
    String? group,
    String? session,
    int? limit,
    String? pageToken,
    String? from,
    bool? hasFiles,
    int? sinceMs,
    int? beforeMs,
  }) => _call('search-messages', {
    if (words case final value?) 'words': value,
    if (to case final value?) 'to': value,
    if (group case final value?) 'group': value,
    if (session case final value?) 'session': value,
    if (limit case final value?) 'limit': value,
    if (pageToken case final value?) 'pageToken': value,
    if (from case final value?) 'from': value,
    if (hasFiles case final value?) 'hasFiles': value,
    if (sinceMs case final value?) 'sinceMs': value,
    if (beforeMs case final value?) 'beforeMs': value,
  }, SearchMessagesResponse.fromJson, hasEffects: false);

  /// Creates a group. Fails with GROUP_EXISTS if a different group has the name. A back end gets
  /// that code only if a back end created the group, and otherwise GROUP_NAME_TAKEN.
  ///
  /// * [group]: Its name, which is unique in the cluster and never changes.
  /// * [members]: The other members. A group has at most 100,000.
  /// * [settings]: Its settings.
  /// * [exact]: Like `exact` of `BanUser`, for `owner` and `members`.
  /// * [labels]: The labels by which `ListGroups` finds it, each up to 96 bytes without spaces.
  /// Only API keys can set and see them.
  Future<GroupChange> createGroup({
    required String group,
    List<String> members = const [],
    GroupSettings? settings,
    bool? exact,
    List<String> labels = const [],
  }) => _call('create-group', {
    'group': group,
    if (members.isNotEmpty) 'members': members,
    if (settings case final value?) 'settings': value.toJson(),
    if (exact case final value?) 'exact': value,
    if (labels.isNotEmpty) 'labels': labels,
  }, GroupChange.fromJson, hasEffects: true);

  /// Returns the settings and the state of a group.
  ///
  /// * [group]: Its name.
  Future<Group> getGroup({
    required String group,
  }) => _call('get-group', {
    'group': group,
  }, Group.fromJson, hasEffects: false);

  /// Lists or searches the members. In each page the owner and the admins come first. A page
  /// counts as one further call for each 500 members.
  ///
  /// * [group]: Its name.
  /// * [pageToken]: `nextPageToken` of the previous response.
  /// * [pageSize]: The page ends soon after this number of members: 1 to 5,000; default 5,000.
  /// * [prefix]: A uid prefix; case-insensitive.
  /// * [uids]: Only these users; at most 200.
  /// * [only]: `admins` includes the owner. One of `admins`, `bots`.
  Future<ListGroupMembersResponse> listGroupMembers({
    required String group,
    String? pageToken,
    int? pageSize,
    String? prefix,
    List<String> uids = const [],
    String? only,
  }) => _call('list-group-members', {
    'group': group,
    if (pageToken case final value?) 'pageToken': value,
    if (pageSize case final value?) 'pageSize': value,
    if (prefix case final value?) 'prefix': value,
    if (uids.isNotEmpty) 'uids': uids,
    if (only case final value?) 'only': value,
  }, ListGroupMembersResponse.fromJson, hasEffects: false);

  /// Lists the members who have read a message, in a group of up to 100 members.
  ///
  /// * [group]: The name of the group.
  /// * [msgid]: The message. Without it, the response has `receipts` instead.
  Future<ListGroupReadersResponse> listGroupReaders({
    required String group,
    int? msgid,
  }) => _call('list-group-readers', {
    'group': group,
    if (msgid case final value?) 'msgid': value,
  }, ListGroupReadersResponse.fromJson, hasEffects: false);

  /// Changes the settings, labels and members of a group in one step: all of them, or none.
  ///
  /// * [group]: The name of the group.
  /// * [settings]: The settings that change.
  /// * [labels]: Replaces its labels: see `CreateGroupRequest`. This and the following fields need
  /// an API key.
  /// * [clearLabels]: Removes all its labels.
  /// * [add]: The users to add, as by `AddGroupMembers`.
  /// * [remove]: The members to remove, as by `RemoveGroupMembers`.
  /// * [ifVersion]: If the group's `version` differs, nothing changes, and the call fails with
  /// `GROUP_CHANGED`.
  /// * [exact]: Like `exact` of `BanUser`, for `add` and `remove`.
  Future<GroupChange> updateGroup({
    required String group,
    GroupSettings? settings,
    List<String> labels = const [],
    bool? clearLabels,
    List<String> add = const [],
    List<String> remove = const [],
    int? ifVersion,
    bool? exact,
  }) => _call('update-group', {
    'group': group,
    if (settings case final value?) 'settings': value.toJson(),
    if (labels.isNotEmpty) 'labels': labels,
    if (clearLabels case final value?) 'clearLabels': value,
    if (add.isNotEmpty) 'add': add,
    if (remove.isNotEmpty) 'remove': remove,
    if (ifVersion case final value?) 'ifVersion': value,
    if (exact case final value?) 'exact': value,
  }, GroupChange.fromJson, hasEffects: true);

  /// Adds users, regardless of their privacy settings. Also approves their requests to join.
  ///
  /// * [group]: The name of the group.
  /// * [uids]: If one of them is refused, none is changed.
  /// * [exact]: Like `exact` of `BanUser`.
  Future<GroupChange> addGroupMembers({
    required String group,
    List<String> uids = const [],
    bool? exact,
  }) => _call('add-group-members', {
    'group': group,
    if (uids.isNotEmpty) 'uids': uids,
    if (exact case final value?) 'exact': value,
  }, GroupChange.fromJson, hasEffects: true);

  /// Removes members. They can still read the history up to their removal.
  ///
  /// * [group]: The name of the group.
  /// * [uids]: If one of them is refused, none is changed.
  /// * [exact]: Like `exact` of `BanUser`.
  Future<GroupChange> removeGroupMembers({
    required String group,
    List<String> uids = const [],
    bool? exact,
  }) => _call('remove-group-members', {
    'group': group,
    if (uids.isNotEmpty) 'uids': uids,
    if (exact case final value?) 'exact': value,
  }, GroupChange.fromJson, hasEffects: true);

  /// Refuses requests to join.
  ///
  /// * [group]: The name of the group.
  /// * [uids]: If one of them is refused, none is changed.
  /// * [exact]: Like `exact` of `BanUser`.
  Future<GroupChange> declineGroupRequests({
    required String group,
    List<String> uids = const [],
    bool? exact,
  }) => _call('decline-group-requests', {
    'group': group,
    if (uids.isNotEmpty) 'uids': uids,
    if (exact case final value?) 'exact': value,
  }, GroupChange.fromJson, hasEffects: true);

  /// Lets a user join according to the group's rules.
  ///
  /// * [group]: The name of the group.
  /// * [invitation]: The code of an invitation.
  /// * [exact]: Like `exact` of `BanUser`.
  Future<JoinGroupResponse> joinGroup({
    required String group,
    String? invitation,
    bool? exact,
  }) => _call('join-group', {
    'group': group,
    if (invitation case final value?) 'invitation': value,
    if (exact case final value?) 'exact': value,
  }, JoinGroupResponse.fromJson, hasEffects: true);

  /// Lets a user leave. If the owner leaves, the group passes to another member.
  ///
  /// * [group]: The name of the group.
  /// * [exact]: Like `exact` of `BanUser`.
  Future<GroupChange> leaveGroup({
    required String group,
    bool? exact,
  }) => _call('leave-group', {
    'group': group,
    if (exact case final value?) 'exact': value,
  }, GroupChange.fromJson, hasEffects: true);

  /// Changes the role of members. With a new owner, the former one becomes an admin.
  ///
  /// * [group]: The name of the group.
  /// * [uids]: The members; exactly one for `owner`.
  /// * [role]: The role. One of `member`, `admin`, `owner`.
  Future<GroupChange> setGroupRole({
    required String group,
    List<String> uids = const [],
    required String role,
  }) => _call('set-group-role', {
    'group': group,
    if (uids.isNotEmpty) 'uids': uids,
    'role': role,
  }, GroupChange.fromJson, hasEffects: true);

  /// Prevents members from posting.
  ///
  /// * [group]: The name of the group.
  /// * [uids]: The members.
  /// * [untilMs]: Default: until they are unmuted.
  Future<GroupChange> muteGroupMembers({
    required String group,
    List<String> uids = const [],
    int? untilMs,
  }) => _call('mute-group-members', {
    'group': group,
    if (uids.isNotEmpty) 'uids': uids,
    if (untilMs case final value?) 'untilMs': value,
  }, GroupChange.fromJson, hasEffects: true);

  /// Lets muted members write again.
  ///
  /// * [group]: The name of the group.
  /// * [uids]: If one of them is refused, none is changed.
  /// * [exact]: Like `exact` of `BanUser`.
  Future<GroupChange> unmuteGroupMembers({
    required String group,
    List<String> uids = const [],
    bool? exact,
  }) => _call('unmute-group-members', {
    'group': group,
    if (uids.isNotEmpty) 'uids': uids,
    if (exact case final value?) 'exact': value,
  }, GroupChange.fromJson, hasEffects: true);

  /// Creates a code with which any user can join. The previous code becomes invalid.
  ///
  /// * [group]: The name of the group.
  /// * [expiresAtMs]: Default: it does not expire.
  Future<Invitation> createGroupInvitation({
    required String group,
    int? expiresAtMs,
  }) => _call('create-group-invitation', {
    'group': group,
    if (expiresAtMs case final value?) 'expiresAtMs': value,
  }, Invitation.fromJson, hasEffects: true);

  /// Revokes the invitation code.
  ///
  /// * [group]: Its name.
  Future<GroupChange> revokeGroupInvitation({
    required String group,
  }) => _call('revoke-group-invitation', {
    'group': group,
  }, GroupChange.fromJson, hasEffects: true);

  /// Dissolves a group. Its members can still read their history.
  ///
  /// * [group]: Its name.
  Future<GroupChange> dissolveGroup({
    required String group,
  }) => _call('dissolve-group', {
    'group': group,
  }, GroupChange.fromJson, hasEffects: true);

  /// Deletes a group with its messages, files, title and data, also from the archive and from
  /// devices. This cannot be undone, and the name is never reused. A user must own the group, and
  /// needs the action `delete`.
  ///
  /// * [group]: Its name.
  Future<GroupChange> deleteGroup({
    required String group,
  }) => _call('delete-group', {
    'group': group,
  }, GroupChange.fromJson, hasEffects: true);
}
