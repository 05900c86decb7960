// `npm run gen` writes this file. Do not edit it.
// dart format off
import 'dart:convert';
import 'dart:typed_data';

import '../value.dart';

/// An object of JSON.
typedef Json = Map<String, Object?>;

/// An attachment, as described by its sender.
final class Attachment with Value {
  /// Creates a value from its fields.
  const Attachment({
    required this.id,
    required this.name,
    required this.type,
    this.sizeBytes,
    this.width,
    this.height,
    this.durationMs,
    this.voice,
    this.thumbnail,
  });

  /// Reads the JSON form of the server API.
  factory Attachment.fromJson(Json json) => Attachment(
    id: json['id'] as String,
    name: json['name'] as String,
    type: json['type'] as String,
    sizeBytes: json['sizeBytes'] == null ? null : json['sizeBytes'] as int,
    width: json['width'] == null ? null : json['width'] as int,
    height: json['height'] == null ? null : json['height'] as int,
    durationMs: json['durationMs'] == null ? null : json['durationMs'] as int,
    voice: json['voice'] == null ? null : json['voice'] as bool,
    thumbnail: json['thumbnail'] == null ? null : Thumbnail.fromJson(json['thumbnail'] as Json),
  );

  /// For `GetFileAddress`.
  final String id;

  /// It may be any text. Never use it as a path.
  final String name;

  /// A media type, such as `image/png`.
  final String type;

  /// Its size.
  final int? sizeBytes;

  /// For a picture or a video, in pixels.
  final int? width;

  /// For a picture or a video, in pixels.
  final int? height;

  /// For a video or a recording.
  final int? durationMs;

  /// True for a voice message.
  final bool? voice;

  /// A thumbnail of the file.
  final Thumbnail? thumbnail;

  /// The JSON form of the server API.
  Json toJson() => {
    'id': id,
    'name': name,
    'type': type,
    if (sizeBytes case final value?) 'sizeBytes': value,
    if (width case final value?) 'width': value,
    if (height case final value?) 'height': value,
    if (durationMs case final value?) 'durationMs': value,
    if (voice case final value?) 'voice': value,
    if (thumbnail case final value?) 'thumbnail': value.toJson(),
  };

  @override
  Json get properties => toJson();
}

/// The structured content of a message.
final class Content with Value {
  /// Creates a value from its fields.
  const Content({
    this.text,
    this.mentions = const [],
    this.replyTo,
    this.forwarded,
    this.customType,
    this.fields,
    this.files = const [],
    this.thread,
    this.broadcast,
    this.mentionsAll,
    this.preview,
  });

  /// Reads the JSON form of the server API.
  factory Content.fromJson(Json json) => Content(
    text: json['text'] == null ? null : json['text'] as String,
    mentions: json['mentions'] == null ? const [] : List.unmodifiable((json['mentions'] as List<Object?>).map((e) => e as String)),
    replyTo: json['replyTo'] == null ? null : json['replyTo'] as int,
    forwarded: json['forwarded'] == null ? null : Forwarded.fromJson(json['forwarded'] as Json),
    customType: json['customType'] == null ? null : json['customType'] as String,
    fields: json['fields'] == null ? null : Map.unmodifiable(json['fields'] as Json),
    files: json['files'] == null ? const [] : List.unmodifiable((json['files'] as List<Object?>).map((e) => Attachment.fromJson(e as Json))),
    thread: json['thread'] == null ? null : json['thread'] as int,
    broadcast: json['broadcast'] == null ? null : json['broadcast'] as bool,
    mentionsAll: json['mentionsAll'] == null ? null : json['mentionsAll'] as bool,
    preview: json['preview'] == null ? null : LinkPreview.fromJson(json['preview'] as Json),
  );

  /// With a `customType`: fallback text for applications that do not support the type.
  final String? text;

  /// At most 100 uids. In a group, each of these members gets an unread mention.
  final List<String> mentions;

  /// The msgid of the message that this one replies to.
  final int? replyTo;

  /// The original of a forwarded message, as the sender states it.
  final Forwarded? forwarded;

  /// An application-defined type, such as `poll`; at most 64 bytes.
  final String? customType;

  /// Application data: at most 1,000 values in 8 levels. Bytes are returned as base64. Send
  /// integers above 2^53 − 1 as strings: as numbers they are refused.
  final Json? fields;

  /// At most 10. To send one, call `CreateUpload` first.
  final List<Attachment> files;

  /// The msgid of the root of a thread. Only that thread then shows the message.
  final int? thread;

  /// With `thread`: the main timeline shows the reply too.
  final bool? broadcast;

  /// Mentions all members of a group. Only in the main timeline.
  final bool? mentionsAll;

  /// The preview of a link in the text, as the sender states it.
  final LinkPreview? preview;

  /// The JSON form of the server API.
  Json toJson() => {
    if (text case final value?) 'text': value,
    if (mentions.isNotEmpty) 'mentions': mentions,
    if (replyTo case final value?) 'replyTo': value,
    if (forwarded case final value?) 'forwarded': value.toJson(),
    if (customType case final value?) 'customType': value,
    if (fields case final value?) 'fields': value,
    if (files.isNotEmpty) 'files': [for (final e in files) e.toJson()],
    if (thread case final value?) 'thread': value,
    if (broadcast case final value?) 'broadcast': value,
    if (mentionsAll case final value?) 'mentionsAll': value,
    if (preview case final value?) 'preview': value.toJson(),
  };

  @override
  Json get properties => toJson();
}

/// A conversation as one member sees it.
final class Conversation with Value {
  /// Creates a value from its fields.
  const Conversation({
    required this.session,
    this.peer,
    this.group,
    this.title,
    required this.unread,
    required this.readTo,
    this.latest,
    required this.peerReadTo,
    required this.peerDeliveredTo,
    required this.latestMsgid,
    required this.atMs,
    required this.unreadMentions,
    required this.settings,
    required this.isRequest,
    this.membership,
    this.role,
    this.memberCount,
    this.dissolved,
    required this.threadsVersion,
    required this.checksum,
    this.data,
  });

  /// Reads the JSON form of the server API.
  factory Conversation.fromJson(Json json) => Conversation(
    session: json['session'] as String,
    peer: json['peer'] == null ? null : json['peer'] as String,
    group: json['group'] == null ? null : json['group'] as String,
    title: json['title'] == null ? null : json['title'] as String,
    unread: json['unread'] as int,
    readTo: json['readTo'] as int,
    latest: json['latest'] == null ? null : Message.fromJson(json['latest'] as Json),
    peerReadTo: json['peerReadTo'] as int,
    peerDeliveredTo: json['peerDeliveredTo'] as int,
    latestMsgid: json['latestMsgid'] as int,
    atMs: json['atMs'] as int,
    unreadMentions: json['unreadMentions'] as int,
    settings: ConversationSettings.fromJson(json['settings'] as Json),
    isRequest: json['isRequest'] as bool,
    membership: json['membership'] == null ? null : json['membership'] as String,
    role: json['role'] == null ? null : json['role'] as String,
    memberCount: json['memberCount'] == null ? null : json['memberCount'] as int,
    dissolved: json['dissolved'] == null ? null : json['dissolved'] as bool,
    threadsVersion: json['threadsVersion'] as int,
    checksum: json['checksum'] as int,
    data: json['data'] == null ? null : Map.unmodifiable(json['data'] as Json),
  );

  /// Its id.
  final String session;

  /// The other user, in a direct conversation.
  final String? peer;

  /// The name of the group.
  final String? group;

  /// The title of the group.
  final String? title;

  /// The number of unread messages.
  final int unread;

  /// The member has read all messages up to this msgid.
  final int readTo;

  /// The newest message, if the member sees one.
  final Message? latest;

  /// In a direct conversation: the read cursor of the other member.
  final int peerReadTo;

  /// In a direct conversation: a device of the other member has the messages up to this msgid.
  final int peerDeliveredTo;

  /// The newest msgid that the member may know. It may be that of a change.
  final int latestMsgid;

  /// The time of the newest message, or of the join. It decides the order of the list.
  final int atMs;

  /// The number of unread messages that mention the member.
  final int unreadMentions;

  /// What the member has set.
  final ConversationSettings settings;

  /// Whether the other user started the conversation, and the member has not accepted it yet.
  final bool isRequest;

  /// In a group: the relation of the user to it. One of `none`, `requested`, `member`, `left`,
  /// `removed`.
  final String? membership;

  /// In a group: the role of the member. One of `member`, `admin`, `owner`.
  final String? role;

  /// In a group: the number of its members; 0 for a former member.
  final int? memberCount;

  /// In a group: whether it is dissolved.
  final bool? dissolved;

  /// Changes when the member follows or reads a thread. `ListThreads` has the present state.
  final int threadsVersion;

  /// A hash of the other fields, below 2^40.
  final int checksum;

  /// In a group: the `data` of its settings. Absent for a former member.
  final Json? data;

  /// The JSON form of the server API.
  Json toJson() => {
    'session': session,
    if (peer case final value?) 'peer': value,
    if (group case final value?) 'group': value,
    if (title case final value?) 'title': value,
    'unread': unread,
    'readTo': readTo,
    if (latest case final value?) 'latest': value.toJson(),
    'peerReadTo': peerReadTo,
    'peerDeliveredTo': peerDeliveredTo,
    'latestMsgid': latestMsgid,
    'atMs': atMs,
    'unreadMentions': unreadMentions,
    'settings': settings.toJson(),
    'isRequest': isRequest,
    if (membership case final value?) 'membership': value,
    if (role case final value?) 'role': value,
    if (memberCount case final value?) 'memberCount': value,
    if (dissolved case final value?) 'dissolved': value,
    'threadsVersion': threadsVersion,
    'checksum': checksum,
    if (data case final value?) 'data': value,
  };

  @override
  Json get properties => toJson();
}

/// What one member has set for a conversation. In a request, absent fields stay as they are. A
/// response omits those that have their default.
final class ConversationSettings with Value {
  /// Creates a value from its fields.
  const ConversationSettings({
    this.pinned,
    this.archived,
    this.markedUnread,
    this.notify,
    this.clearedTo,
    this.blocked,
    this.accepted,
  });

  /// Reads the JSON form of the server API.
  factory ConversationSettings.fromJson(Json json) => ConversationSettings(
    pinned: json['pinned'] == null ? null : json['pinned'] as bool,
    archived: json['archived'] == null ? null : json['archived'] as bool,
    markedUnread: json['markedUnread'] == null ? null : json['markedUnread'] as bool,
    notify: json['notify'] == null ? null : json['notify'] as String,
    clearedTo: json['clearedTo'] == null ? null : json['clearedTo'] as int,
    blocked: json['blocked'] == null ? null : json['blocked'] as bool,
    accepted: json['accepted'] == null ? null : json['accepted'] as bool,
  );

  /// The list begins with these conversations.
  final bool? pinned;

  /// Only applications act on it.
  final bool? archived;

  /// Only applications act on it.
  final bool? markedUnread;

  /// The messages that cause notifications. One of `default`, `all`, `mentions`, `nothing`.
  final String? notify;

  /// The member does not get the messages up to this msgid any more. It cannot be undone.
  final int? clearedTo;

  /// In a direct conversation: the other user is blocked.
  final bool? blocked;

  /// In a direct conversation: the member has accepted the request.
  final bool? accepted;

  /// The JSON form of the server API.
  Json toJson() => {
    if (pinned case final value?) 'pinned': value,
    if (archived case final value?) 'archived': value,
    if (markedUnread case final value?) 'markedUnread': value,
    if (notify case final value?) 'notify': value,
    if (clearedTo case final value?) 'clearedTo': value,
    if (blocked case final value?) 'blocked': value,
    if (accepted case final value?) 'accepted': value,
  };

  @override
  Json get properties => toJson();
}

/// An event in one of the user's conversations, including the user's own actions.
final class Event with Value {
  /// Creates a value from its fields.
  const Event({
    required this.type,
    required this.session,
    required this.msgid,
    required this.from,
    required this.atMs,
    this.peer,
    this.group,
    this.message,
    this.target,
    this.text,
    this.content,
    this.data,
    this.emoji,
    this.action,
    this.uids = const [],
    this.firstMsgid,
    this.lastMsgid,
    this.conversation,
    this.clientId,
    this.typing,
    this.profile,
  });

  /// Reads the JSON form of the server API.
  factory Event.fromJson(Json json) => Event(
    type: json['type'] as String,
    session: json['session'] as String,
    msgid: json['msgid'] as int,
    from: json['from'] as String,
    atMs: json['atMs'] as int,
    peer: json['peer'] == null ? null : json['peer'] as String,
    group: json['group'] == null ? null : json['group'] as String,
    message: json['message'] == null ? null : Message.fromJson(json['message'] as Json),
    target: json['target'] == null ? null : json['target'] as int,
    text: json['text'] == null ? null : json['text'] as String,
    content: json['content'] == null ? null : Content.fromJson(json['content'] as Json),
    data: json['data'] == null ? null : base64Decode(json['data'] as String).asUnmodifiableView(),
    emoji: json['emoji'] == null ? null : json['emoji'] as String,
    action: json['action'] == null ? null : json['action'] as String,
    uids: json['uids'] == null ? const [] : List.unmodifiable((json['uids'] as List<Object?>).map((e) => e as String)),
    firstMsgid: json['firstMsgid'] == null ? null : json['firstMsgid'] as int,
    lastMsgid: json['lastMsgid'] == null ? null : json['lastMsgid'] as int,
    conversation: json['conversation'] == null ? null : Conversation.fromJson(json['conversation'] as Json),
    clientId: json['clientId'] == null ? null : json['clientId'] as int,
    typing: json['typing'] == null ? null : json['typing'] as bool,
    profile: json['profile'] == null ? null : Profile.fromJson(json['profile'] as Json),
  );

  /// Ignore a type that you do not know. `message`: a new message. `edit`, `recall`, `react`,
  /// `unreact`, `pin`, `unpin`: a change of the message `target`. `group`: a change of the members
  /// or settings. `delete`: retention has deleted a range of messages. `gap`: a range of messages
  /// cannot be delivered. `reset`: the device cannot continue at its position, so events of any
  /// conversation may be missing. Only on request: `conversation`: the present state of a
  /// conversation. `update`: the present state of the message `target`. `outdated`: any
  /// conversation may have changed, so read the list again. `skip`: a passive device does not get
  /// a range of messages. `read`: in a group of at most ten, `from` has read up to `target`; it
  /// may be lost. `typing`, `presence`, `profile`.
  final String type;

  /// The id of the conversation. Empty for `reset`, `outdated`, `presence` and `profile`.
  final String session;

  /// Identifies the event in its conversation, and rises. 0 for `reset` and the events of
  /// `include`.
  final int msgid;

  /// The user who caused it. Empty for a back end or the cluster. For `profile`: its user.
  final String from;

  /// When it happened.
  final int atMs;

  /// In a direct conversation: the other member.
  final String? peer;

  /// In a group: its name.
  final String? group;

  /// For `message`. It may already include later changes, whose events still follow. For `update`:
  /// absent if the message cannot be read.
  final Message? message;

  /// The msgid of the changed message. For `read`: that of the last message read.
  final int? target;

  /// For `edit`: the new text.
  final String? text;

  /// For `edit`: the new structured content.
  final Content? content;

  /// For `edit`: the new bytes.
  final Uint8List? data;

  /// For `react` and `unreact`.
  final String? emoji;

  /// For `group`: `create`, `update`, `add`, `join`, `leave`, `remove`, `role`, `mute`,
  /// `dissolve`, `request` or `decline`. `GetGroup` has the present state.
  final String? action;

  /// For `group`: the users whose membership, role or mute has changed. For `presence`: all users
  /// of `watch` who are online.
  final List<String> uids;

  /// For `delete`, `gap` and `skip`: the first msgid of the range.
  final int? firstMsgid;

  /// For `delete`, `gap` and `skip`: the last msgid of the range.
  final int? lastMsgid;

  /// For `conversation`: absent if it is not in the list of the user.
  final Conversation? conversation;

  /// For a `message` that the user sent, with `conversations`: the `clientId` with which it was
  /// sent.
  final int? clientId;

  /// For `typing`: false if the user has stopped. Otherwise show it for 5 s.
  final bool? typing;

  /// For `profile`: absent if the user has none.
  final Profile? profile;

  /// The JSON form of the server API.
  Json toJson() => {
    'type': type,
    'session': session,
    'msgid': msgid,
    'from': from,
    'atMs': atMs,
    if (peer case final value?) 'peer': value,
    if (group case final value?) 'group': value,
    if (message case final value?) 'message': value.toJson(),
    if (target case final value?) 'target': value,
    if (text case final value?) 'text': value,
    if (content case final value?) 'content': value.toJson(),
    if (data case final value?) 'data': base64Encode(value),
    if (emoji case final value?) 'emoji': value,
    if (action case final value?) 'action': value,
    if (uids.isNotEmpty) 'uids': uids,
    if (firstMsgid case final value?) 'firstMsgid': value,
    if (lastMsgid case final value?) 'lastMsgid': value,
    if (conversation case final value?) 'conversation': value.toJson(),
    if (clientId case final value?) 'clientId': value,
    if (typing case final value?) 'typing': value,
    if (profile case final value?) 'profile': value.toJson(),
  };

  @override
  Json get properties => toJson();
}

/// The address of a download. It needs no key, and supports ranges.
final class FileAddress with Value {
  /// Creates a value from its fields.
  const FileAddress({
    required this.url,
    required this.expiresAtMs,
  });

  /// Reads the JSON form of the server API.
  factory FileAddress.fromJson(Json json) => FileAddress(
    url: json['url'] as String,
    expiresAtMs: json['expiresAtMs'] as int,
  );

  /// A signed URL of an entry point or of the S3 store.
  final String url;

  /// When the URL expires.
  final int expiresAtMs;

  /// The JSON form of the server API.
  Json toJson() => {
    'url': url,
    'expiresAtMs': expiresAtMs,
  };

  @override
  Json get properties => toJson();
}

/// The original of a forwarded message.
final class Forwarded with Value {
  /// Creates a value from its fields.
  const Forwarded({
    required this.from,
    this.atMs,
  });

  /// Reads the JSON form of the server API.
  factory Forwarded.fromJson(Json json) => Forwarded(
    from: json['from'] as String,
    atMs: json['atMs'] == null ? null : json['atMs'] as int,
  );

  /// Its sender.
  final String from;

  /// Its time.
  final int? atMs;

  /// The JSON form of the server API.
  Json toJson() => {
    'from': from,
    if (atMs case final value?) 'atMs': value,
  };

  @override
  Json get properties => toJson();
}

/// What a key may do.
final class GetKeyResponse with Value {
  /// Creates a value from its fields.
  const GetKeyResponse({
    required this.name,
    this.scopes = const [],
    this.tenant,
    this.prefix,
    this.expiresAtMs,
    required this.callsPerSecond,
    this.features = const [],
  });

  /// Reads the JSON form of the server API.
  factory GetKeyResponse.fromJson(Json json) => GetKeyResponse(
    name: json['name'] as String,
    scopes: json['scopes'] == null ? const [] : List.unmodifiable((json['scopes'] as List<Object?>).map((e) => e as String)),
    tenant: json['tenant'] == null ? null : json['tenant'] as String,
    prefix: json['prefix'] == null ? null : json['prefix'] as String,
    expiresAtMs: json['expiresAtMs'] == null ? null : json['expiresAtMs'] as int,
    callsPerSecond: json['callsPerSecond'] as int,
    features: json['features'] == null ? const [] : List.unmodifiable((json['features'] as List<Object?>).map((e) => e as String)),
  );

  /// The name that the operator has given it.
  final String name;

  /// The scopes of the methods that it may call.
  final List<String> scopes;

  /// Absent if the key may use all names.
  final String? tenant;

  /// With a tenant: the prefix of every uid, group and room that the key may use.
  final String? prefix;

  /// Absent if the key does not expire.
  final int? expiresAtMs;

  /// The rate limit at each server.
  final int callsPerSecond;

  /// The enabled features, out of `calls`, `directorySearch`, `disappearingMessages`, `files`,
  /// `linkPreviews` and `push`. Later versions may add names.
  final List<String> features;

  /// The JSON form of the server API.
  Json toJson() => {
    'name': name,
    if (scopes.isNotEmpty) 'scopes': scopes,
    if (tenant case final value?) 'tenant': value,
    if (prefix case final value?) 'prefix': value,
    if (expiresAtMs case final value?) 'expiresAtMs': value,
    'callsPerSecond': callsPerSecond,
    if (features.isNotEmpty) 'features': features,
  };

  @override
  Json get properties => toJson();
}

/// The state of a group.
final class Group with Value {
  /// Creates a value from its fields.
  const Group({
    required this.group,
    required this.session,
    required this.settings,
    required this.owner,
    required this.memberCount,
    required this.createdAtMs,
    required this.dissolved,
    this.requests = const [],
    this.invitation,
    required this.version,
    this.labels = const [],
  });

  /// Reads the JSON form of the server API.
  factory Group.fromJson(Json json) => Group(
    group: json['group'] as String,
    session: json['session'] as String,
    settings: GroupSettings.fromJson(json['settings'] as Json),
    owner: json['owner'] as String,
    memberCount: json['memberCount'] as int,
    createdAtMs: json['createdAtMs'] as int,
    dissolved: json['dissolved'] as bool,
    requests: json['requests'] == null ? const [] : List.unmodifiable((json['requests'] as List<Object?>).map((e) => e as String)),
    invitation: json['invitation'] == null ? null : Invitation.fromJson(json['invitation'] as Json),
    version: json['version'] as int,
    labels: json['labels'] == null ? const [] : List.unmodifiable((json['labels'] as List<Object?>).map((e) => e as String)),
  );

  /// Its name.
  final String group;

  /// The id of its conversation.
  final String session;

  /// All fields except `data` are set.
  final GroupSettings settings;

  /// Empty if the group is dissolved.
  final String owner;

  /// The number of members.
  final int memberCount;

  /// The time of its creation.
  final int createdAtMs;

  /// Whether the group was dissolved.
  final bool dissolved;

  /// The users who wait for approval.
  final List<String> requests;

  /// The current invitation. Only for a key that also has the scope `groups:write`.
  final Invitation? invitation;

  /// Grows with each change of its settings, members or labels, but not with messages. Without
  /// labels, it is the msgid of the newest change.
  final int version;

  /// Its labels, sorted. Only for an API key.
  final List<String> labels;

  /// The JSON form of the server API.
  Json toJson() => {
    'group': group,
    'session': session,
    'settings': settings.toJson(),
    'owner': owner,
    'memberCount': memberCount,
    'createdAtMs': createdAtMs,
    'dissolved': dissolved,
    if (requests.isNotEmpty) 'requests': requests,
    if (invitation case final value?) 'invitation': value.toJson(),
    'version': version,
    if (labels.isNotEmpty) 'labels': labels,
  };

  @override
  Json get properties => toJson();
}

/// The result of a change of a group.
final class GroupChange with Value {
  /// Creates a value from its fields.
  const GroupChange({
    required this.msgid,
    required this.changed,
  });

  /// Reads the JSON form of the server API.
  factory GroupChange.fromJson(Json json) => GroupChange(
    msgid: json['msgid'] as int,
    changed: json['changed'] as bool,
  );

  /// The msgid of the change in the conversation of the group.
  final int msgid;

  /// False if nothing changed.
  final bool changed;

  /// The JSON form of the server API.
  Json toJson() => {
    'msgid': msgid,
    'changed': changed,
  };

  @override
  Json get properties => toJson();
}

/// A member of a group.
final class GroupMember with Value {
  /// Creates a value from its fields.
  const GroupMember({
    required this.uid,
    required this.role,
    required this.sinceMs,
    required this.mutedUntilMs,
  });

  /// Reads the JSON form of the server API.
  factory GroupMember.fromJson(Json json) => GroupMember(
    uid: json['uid'] as String,
    role: json['role'] as String,
    sinceMs: json['sinceMs'] as int,
    mutedUntilMs: json['mutedUntilMs'] as int,
  );

  /// The user.
  final String uid;

  /// A group has exactly one owner. One of `member`, `admin`, `owner`.
  final String role;

  /// The time of the join.
  final int sinceMs;

  /// 0 or in the past if the member may write.
  final int mutedUntilMs;

  /// The JSON form of the server API.
  Json toJson() => {
    'uid': uid,
    'role': role,
    'sinceMs': sinceMs,
    'mutedUntilMs': mutedUntilMs,
  };

  @override
  Json get properties => toJson();
}

/// The settings of a group. In a request, absent fields keep their value or get their default.
final class GroupSettings with Value {
  /// Creates a value from its fields.
  const GroupSettings({
    this.title,
    this.description,
    this.joining,
    this.history,
    this.posting,
    this.adding,
    this.status,
    this.alerting,
    this.slowMode,
    this.reading,
    this.data,
    this.formerMembers,
  });

  /// Reads the JSON form of the server API.
  factory GroupSettings.fromJson(Json json) => GroupSettings(
    title: json['title'] == null ? null : json['title'] as String,
    description: json['description'] == null ? null : json['description'] as String,
    joining: json['joining'] == null ? null : json['joining'] as String,
    history: json['history'] == null ? null : json['history'] as String,
    posting: json['posting'] == null ? null : json['posting'] as String,
    adding: json['adding'] == null ? null : json['adding'] as String,
    status: json['status'] == null ? null : json['status'] as String,
    alerting: json['alerting'] == null ? null : json['alerting'] as String,
    slowMode: json['slowMode'] == null ? null : json['slowMode'] as String,
    reading: json['reading'] == null ? null : json['reading'] as String,
    data: json['data'] == null ? null : Map.unmodifiable(json['data'] as Json),
    formerMembers: json['formerMembers'] == null ? null : json['formerMembers'] as String,
  );

  /// At most 128 bytes.
  final String? title;

  /// At most 1,024 bytes.
  final String? description;

  /// Who may join without an invitation: no user (default), any after approval, or any. One of
  /// `closed`, `approval`, `open`.
  final String? joining;

  /// What a new member may read: the messages from the join on (default), or all. One of `joined`,
  /// `all`.
  final String? history;

  /// Who may send messages. Default: `members`. One of `members`, `admins`.
  final String? posting;

  /// Who may add users and see the invitation. Default: `members` for a group that is created as
  /// `open`, otherwise `admins`. One of `members`, `admins`.
  final String? adding;

  /// An archived group can be read, but gets no messages and no members. Default: `active`. One of
  /// `active`, `archived`.
  final String? status;

  /// Who may mention all members at once. Default: `admins`. One of `members`, `admins`.
  final String? alerting;

  /// The minimum interval between a member's messages; admins and bots are exempt. Default: `off`.
  /// One of `off`, `10s`, `30s`, `1m`, `5m`, `15m`, `1h`.
  final String? slowMode;

  /// Who may read without joining. `anyone` has an effect only while the group is `open` and
  /// `active` with the history `all`. Default: `members`. One of `members`, `anyone`.
  final String? reading;

  /// The application's data, at most 1,024 bytes of JSON. Only a back end can set it, and a new
  /// value replaces the whole object. Members see it. Erasing a user does not change it.
  final Json? data;

  /// What a user may read after leaving or being removed: what was readable before, or nothing.
  /// With `auto` (default), the group's namespace decides, and guests keep nothing. One of `auto`,
  /// `keep`, `nothing`.
  final String? formerMembers;

  /// The JSON form of the server API.
  Json toJson() => {
    if (title case final value?) 'title': value,
    if (description case final value?) 'description': value,
    if (joining case final value?) 'joining': value,
    if (history case final value?) 'history': value,
    if (posting case final value?) 'posting': value,
    if (adding case final value?) 'adding': value,
    if (status case final value?) 'status': value,
    if (alerting case final value?) 'alerting': value,
    if (slowMode case final value?) 'slowMode': value,
    if (reading case final value?) 'reading': value,
    if (data case final value?) 'data': value,
    if (formerMembers case final value?) 'formerMembers': value,
  };

  @override
  Json get properties => toJson();
}

/// An invitation to a group.
final class Invitation with Value {
  /// Creates a value from its fields.
  const Invitation({
    required this.code,
    this.expiresAtMs,
  });

  /// Reads the JSON form of the server API.
  factory Invitation.fromJson(Json json) => Invitation(
    code: json['code'] as String,
    expiresAtMs: json['expiresAtMs'] == null ? null : json['expiresAtMs'] as int,
  );

  /// Any user who knows it can join.
  final String code;

  /// Absent if it does not expire.
  final int? expiresAtMs;

  /// The JSON form of the server API.
  Json toJson() => {
    'code': code,
    if (expiresAtMs case final value?) 'expiresAtMs': value,
  };

  @override
  Json get properties => toJson();
}

/// The result of joining.
final class JoinGroupResponse with Value {
  /// Creates a value from its fields.
  const JoinGroupResponse({
    required this.state,
  });

  /// Reads the JSON form of the server API.
  factory JoinGroupResponse.fromJson(Json json) => JoinGroupResponse(
    state: json['state'] as String,
  );

  /// `requested`: an admin must approve. One of `member`, `requested`.
  final String state;

  /// The JSON form of the server API.
  Json toJson() => {
    'state': state,
  };

  @override
  Json get properties => toJson();
}

/// Metadata of a web page.
final class LinkPreview with Value {
  /// Creates a value from its fields.
  const LinkPreview({
    this.url,
    this.title,
    this.description,
  });

  /// Reads the JSON form of the server API.
  factory LinkPreview.fromJson(Json json) => LinkPreview(
    url: json['url'] == null ? null : json['url'] as String,
    title: json['title'] == null ? null : json['title'] as String,
    description: json['description'] == null ? null : json['description'] as String,
  );

  /// The link.
  final String? url;

  /// The title of the page.
  final String? title;

  /// May be empty.
  final String? description;

  /// The JSON form of the server API.
  Json toJson() => {
    if (url case final value?) 'url': value,
    if (title case final value?) 'title': value,
    if (description case final value?) 'description': value,
  };

  @override
  Json get properties => toJson();
}

/// A page of conversations. It may be short or empty although more pages follow.
final class ListConversationsResponse with Value {
  /// Creates a value from its fields.
  const ListConversationsResponse({
    this.conversations = const [],
    this.nextPageToken,
    this.isUnchanged,
    this.totals,
  });

  /// Reads the JSON form of the server API.
  factory ListConversationsResponse.fromJson(Json json) => ListConversationsResponse(
    conversations: json['conversations'] == null ? const [] : List.unmodifiable((json['conversations'] as List<Object?>).map((e) => Conversation.fromJson(e as Json))),
    nextPageToken: json['nextPageToken'] == null ? null : json['nextPageToken'] as String,
    isUnchanged: json['isUnchanged'] == null ? null : json['isUnchanged'] as bool,
    totals: json['totals'] == null ? null : UnreadTotals.fromJson(json['totals'] as Json),
  );

  /// The conversations.
  final List<Conversation> conversations;

  /// Absent on the last page.
  final String? nextPageToken;

  /// True if the page has the sum `knownChecksum`.
  final bool? isUnchanged;

  /// What is unread in all conversations that match `prefix`, not only on this page.
  final UnreadTotals? totals;

  /// The JSON form of the server API.
  Json toJson() => {
    if (conversations.isNotEmpty) 'conversations': [for (final e in conversations) e.toJson()],
    if (nextPageToken case final value?) 'nextPageToken': value,
    if (isUnchanged case final value?) 'isUnchanged': value,
    if (totals case final value?) 'totals': value.toJson(),
  };

  @override
  Json get properties => toJson();
}

/// A page of the members of a group.
final class ListGroupMembersResponse with Value {
  /// Creates a value from its fields.
  const ListGroupMembersResponse({
    this.members = const [],
    this.nextPageToken,
  });

  /// Reads the JSON form of the server API.
  factory ListGroupMembersResponse.fromJson(Json json) => ListGroupMembersResponse(
    members: json['members'] == null ? const [] : List.unmodifiable((json['members'] as List<Object?>).map((e) => GroupMember.fromJson(e as Json))),
    nextPageToken: json['nextPageToken'] == null ? null : json['nextPageToken'] as String,
  );

  /// Without `pageSize`, a group of up to 5,000 has one page.
  final List<GroupMember> members;

  /// Absent on the last page.
  final String? nextPageToken;

  /// The JSON form of the server API.
  Json toJson() => {
    if (members.isNotEmpty) 'members': [for (final e in members) e.toJson()],
    if (nextPageToken case final value?) 'nextPageToken': value,
  };

  @override
  Json get properties => toJson();
}

/// The members who have received a message.
final class ListGroupReadersResponse with Value {
  /// Creates a value from its fields.
  const ListGroupReadersResponse({
    this.read = const [],
    this.unread = const [],
    this.receipts = const [],
  });

  /// Reads the JSON form of the server API.
  factory ListGroupReadersResponse.fromJson(Json json) => ListGroupReadersResponse(
    read: json['read'] == null ? const [] : List.unmodifiable((json['read'] as List<Object?>).map((e) => e as String)),
    unread: json['unread'] == null ? const [] : List.unmodifiable((json['unread'] as List<Object?>).map((e) => e as String)),
    receipts: json['receipts'] == null ? const [] : List.unmodifiable((json['receipts'] as List<Object?>).map((e) => Receipt.fromJson(e as Json))),
  );

  /// Those who have read it.
  final List<String> read;

  /// The others.
  final List<String> unread;

  /// Without `msgid`: one for each member, except for those of a set that is down.
  final List<Receipt> receipts;

  /// The JSON form of the server API.
  Json toJson() => {
    if (read.isNotEmpty) 'read': read,
    if (unread.isNotEmpty) 'unread': unread,
    if (receipts.isNotEmpty) 'receipts': [for (final e in receipts) e.toJson()],
  };

  @override
  Json get properties => toJson();
}

/// A part of a history.
final class ListMessagesResponse with Value {
  /// Creates a value from its fields.
  const ListMessagesResponse({
    this.messages = const [],
    required this.latestMsgid,
    required this.stale,
    this.nextPageToken,
  });

  /// Reads the JSON form of the server API.
  factory ListMessagesResponse.fromJson(Json json) => ListMessagesResponse(
    messages: json['messages'] == null ? const [] : List.unmodifiable((json['messages'] as List<Object?>).map((e) => Message.fromJson(e as Json))),
    latestMsgid: json['latestMsgid'] as int,
    stale: json['stale'] as bool,
    nextPageToken: json['nextPageToken'] == null ? null : json['nextPageToken'] as String,
  );

  /// Oldest first.
  final List<Message> messages;

  /// The newest msgid of the conversation that the member may read; 0 if there is none.
  final int latestMsgid;

  /// A part of the cluster does not respond, so the newest messages may be missing.
  final bool stale;

  /// Continues in the same direction. Absent on the last page.
  final String? nextPageToken;

  /// The JSON form of the server API.
  Json toJson() => {
    if (messages.isNotEmpty) 'messages': [for (final e in messages) e.toJson()],
    'latestMsgid': latestMsgid,
    'stale': stale,
    if (nextPageToken case final value?) 'nextPageToken': value,
  };

  @override
  Json get properties => toJson();
}

/// The users with one reaction.
final class ListReactorsResponse with Value {
  /// Creates a value from its fields.
  const ListReactorsResponse({
    this.uids = const [],
  });

  /// Reads the JSON form of the server API.
  factory ListReactorsResponse.fromJson(Json json) => ListReactorsResponse(
    uids: json['uids'] == null ? const [] : List.unmodifiable((json['uids'] as List<Object?>).map((e) => e as String)),
  );

  /// The earliest first.
  final List<String> uids;

  /// The JSON form of the server API.
  Json toJson() => {
    if (uids.isNotEmpty) 'uids': uids,
  };

  @override
  Json get properties => toJson();
}

/// The reminders and scheduled messages of a user.
final class ListScheduledResponse with Value {
  /// Creates a value from its fields.
  const ListScheduledResponse({
    this.items = const [],
  });

  /// Reads the JSON form of the server API.
  factory ListScheduledResponse.fromJson(Json json) => ListScheduledResponse(
    items: json['items'] == null ? const [] : List.unmodifiable((json['items'] as List<Object?>).map((e) => Scheduled.fromJson(e as Json))),
  );

  /// At most 300, the earliest first.
  final List<Scheduled> items;

  /// The JSON form of the server API.
  Json toJson() => {
    if (items.isNotEmpty) 'items': [for (final e in items) e.toJson()],
  };

  @override
  Json get properties => toJson();
}

/// The threads that a user follows.
final class ListThreadsResponse with Value {
  /// Creates a value from its fields.
  const ListThreadsResponse({
    this.threads = const [],
  });

  /// Reads the JSON form of the server API.
  factory ListThreadsResponse.fromJson(Json json) => ListThreadsResponse(
    threads: json['threads'] == null ? const [] : List.unmodifiable((json['threads'] as List<Object?>).map((e) => Thread.fromJson(e as Json))),
  );

  /// At most 1,000: those with unread replies first, then the newest.
  final List<Thread> threads;

  /// The JSON form of the server API.
  Json toJson() => {
    if (threads.isNotEmpty) 'threads': [for (final e in threads) e.toJson()],
  };

  @override
  Json get properties => toJson();
}

/// A stored message.
final class Message with Value {
  /// Creates a value from its fields.
  const Message({
    required this.session,
    required this.msgid,
    required this.from,
    required this.atMs,
    required this.type,
    required this.text,
    this.content,
    this.data,
    required this.notice,
    this.editedAtMs,
    required this.recalled,
    required this.pinned,
    this.reactions = const [],
    this.thread,
    this.broadcast,
    this.replies,
    this.disappearsAtMs,
  });

  /// Reads the JSON form of the server API.
  factory Message.fromJson(Json json) => Message(
    session: json['session'] as String,
    msgid: json['msgid'] as int,
    from: json['from'] as String,
    atMs: json['atMs'] as int,
    type: json['type'] as String,
    text: json['text'] as String,
    content: json['content'] == null ? null : Content.fromJson(json['content'] as Json),
    data: json['data'] == null ? null : base64Decode(json['data'] as String).asUnmodifiableView(),
    notice: json['notice'] as bool,
    editedAtMs: json['editedAtMs'] == null ? null : json['editedAtMs'] as int,
    recalled: json['recalled'] as bool,
    pinned: json['pinned'] as bool,
    reactions: json['reactions'] == null ? const [] : List.unmodifiable((json['reactions'] as List<Object?>).map((e) => Reaction.fromJson(e as Json))),
    thread: json['thread'] == null ? null : json['thread'] as int,
    broadcast: json['broadcast'] == null ? null : json['broadcast'] as bool,
    replies: json['replies'] == null ? null : Replies.fromJson(json['replies'] as Json),
    disappearsAtMs: json['disappearsAtMs'] == null ? null : json['disappearsAtMs'] as int,
  );

  /// The id of the conversation.
  final String session;

  /// Its position. Edits, reactions and changes of a group take msgids too.
  final int msgid;

  /// The sender. May be empty for a notice.
  final String from;

  /// When the cluster accepted it.
  final int atMs;

  /// `break`: messages before it were lost, as after a restore. `other`: unknown or malformed. One
  /// of `text`, `structured`, `bytes`, `url`, `break`, `other`.
  final String type;

  /// The text or the URL. Empty for the other types, and after a recall.
  final String text;

  /// For the type `structured`.
  final Content? content;

  /// For the types `bytes` and `other`.
  final Uint8List? data;

  /// Whether it is a system notice.
  final bool notice;

  /// The time of the last edit.
  final int? editedAtMs;

  /// Whether its content was erased.
  final bool recalled;

  /// Whether it is pinned in its conversation.
  final bool pinned;

  /// The reactions of the members.
  final List<Reaction> reactions;

  /// For a reply: the msgid of the root of its thread. Unlike `content.thread`, it was checked.
  final int? thread;

  /// For a reply: whether the main timeline shows it too.
  final bool? broadcast;

  /// Only for the root of a thread.
  final Replies? replies;

  /// When its timer expires. A client that stores it deletes it then, even while offline.
  final int? disappearsAtMs;

  /// The JSON form of the server API.
  Json toJson() => {
    'session': session,
    'msgid': msgid,
    'from': from,
    'atMs': atMs,
    'type': type,
    'text': text,
    if (content case final value?) 'content': value.toJson(),
    if (data case final value?) 'data': base64Encode(value),
    'notice': notice,
    if (editedAtMs case final value?) 'editedAtMs': value,
    'recalled': recalled,
    'pinned': pinned,
    if (reactions.isNotEmpty) 'reactions': [for (final e in reactions) e.toJson()],
    if (thread case final value?) 'thread': value,
    if (broadcast case final value?) 'broadcast': value,
    if (replies case final value?) 'replies': value.toJson(),
    if (disappearsAtMs case final value?) 'disappearsAtMs': value,
  };

  @override
  Json get properties => toJson();
}

/// Names a message.
final class MessageRef with Value {
  /// Creates a value from its fields.
  const MessageRef({
    required this.session,
    required this.msgid,
  });

  /// Reads the JSON form of the server API.
  factory MessageRef.fromJson(Json json) => MessageRef(
    session: json['session'] as String,
    msgid: json['msgid'] as int,
  );

  /// The id of its conversation.
  final String session;

  /// Its position.
  final int msgid;

  /// The JSON form of the server API.
  Json toJson() => {
    'session': session,
    'msgid': msgid,
  };

  @override
  Json get properties => toJson();
}

/// How a user appears to others.
final class Profile with Value {
  /// Creates a value from its fields.
  const Profile({
    required this.uid,
    required this.name,
    required this.handle,
    required this.status,
    required this.pictureId,
    this.isListed,
    this.state,
    this.isBot,
    this.isGuest,
  });

  /// Reads the JSON form of the server API.
  factory Profile.fromJson(Json json) => Profile(
    uid: json['uid'] as String,
    name: json['name'] as String,
    handle: json['handle'] as String,
    status: json['status'] as String,
    pictureId: json['pictureId'] as String,
    isListed: json['isListed'] == null ? null : json['isListed'] as bool,
    state: json['state'] == null ? null : json['state'] as String,
    isBot: json['isBot'] == null ? null : json['isBot'] as bool,
    isGuest: json['isGuest'] == null ? null : json['isGuest'] as bool,
  );

  /// The user.
  final String uid;

  /// Not unique: show it together with the handle.
  final String name;

  /// Unique in the tenant, without `@`.
  final String handle;

  /// Empty without one.
  final String status;

  /// Changes with the picture; empty without one.
  final String pictureId;

  /// Whether a search finds the user. Absent in the results of `FindProfiles`.
  final bool? isListed;

  /// `invited`: has not signed in yet. Absent for an active user. One of `invited`, `deactivated`.
  final String? state;

  /// True for a bot or an incoming webhook.
  final bool? isBot;

  /// True for a guest.
  final bool? isGuest;

  /// The JSON form of the server API.
  Json toJson() => {
    'uid': uid,
    'name': name,
    'handle': handle,
    'status': status,
    'pictureId': pictureId,
    if (isListed case final value?) 'isListed': value,
    if (state case final value?) 'state': value,
    if (isBot case final value?) 'isBot': value,
    if (isGuest case final value?) 'isGuest': value,
  };

  @override
  Json get properties => toJson();
}

/// The users who have reacted with one emoji.
final class Reaction with Value {
  /// Creates a value from its fields.
  const Reaction({
    required this.emoji,
    required this.count,
    this.uids = const [],
    this.own,
  });

  /// Reads the JSON form of the server API.
  factory Reaction.fromJson(Json json) => Reaction(
    emoji: json['emoji'] as String,
    count: json['count'] as int,
    uids: json['uids'] == null ? const [] : List.unmodifiable((json['uids'] as List<Object?>).map((e) => e as String)),
    own: json['own'] == null ? null : json['own'] as bool,
  );

  /// The emoji.
  final String emoji;

  /// The number of users.
  final int count;

  /// At most three of them.
  final List<String> uids;

  /// True if the reader is one of the users.
  final bool? own;

  /// The JSON form of the server API.
  Json toJson() => {
    'emoji': emoji,
    'count': count,
    if (uids.isNotEmpty) 'uids': uids,
    if (own case final value?) 'own': value,
  };

  @override
  Json get properties => toJson();
}

/// How far a user has read.
final class ReadState with Value {
  /// Creates a value from its fields.
  const ReadState({
    required this.readTo,
    required this.unread,
  });

  /// Reads the JSON form of the server API.
  factory ReadState.fromJson(Json json) => ReadState(
    readTo: json['readTo'] as int,
    unread: json['unread'] as int,
  );

  /// The msgid of the read cursor. It never decreases.
  final int readTo;

  /// The number of messages from others after it.
  final int unread;

  /// The JSON form of the server API.
  Json toJson() => {
    'readTo': readTo,
    'unread': unread,
  };

  @override
  Json get properties => toJson();
}

/// How far a member has read a group.
final class Receipt with Value {
  /// Creates a value from its fields.
  const Receipt({
    required this.uid,
    required this.msgid,
  });

  /// Reads the JSON form of the server API.
  factory Receipt.fromJson(Json json) => Receipt(
    uid: json['uid'] as String,
    msgid: json['msgid'] as int,
  );

  /// The member.
  final String uid;

  /// The member has read all messages up to this one; 0 before the first.
  final int msgid;

  /// The JSON form of the server API.
  Json toJson() => {
    'uid': uid,
    'msgid': msgid,
  };

  @override
  Json get properties => toJson();
}

/// The replies to a message.
final class Replies with Value {
  /// Creates a value from its fields.
  const Replies({
    required this.count,
    this.uids = const [],
  });

  /// Reads the JSON form of the server API.
  factory Replies.fromJson(Json json) => Replies(
    count: json['count'] as int,
    uids: json['uids'] == null ? const [] : List.unmodifiable((json['uids'] as List<Object?>).map((e) => e as String)),
  );

  /// Their number.
  final int count;

  /// The last three senders, the latest first.
  final List<String> uids;

  /// The JSON form of the server API.
  Json toJson() => {
    'count': count,
    if (uids.isNotEmpty) 'uids': uids,
  };

  @override
  Json get properties => toJson();
}

/// A reminder or a scheduled message that has not been sent.
final class Scheduled with Value {
  /// Creates a value from its fields.
  const Scheduled({
    required this.id,
    required this.kind,
    required this.state,
    required this.atMs,
    required this.session,
    required this.content,
    this.about,
    this.error,
  });

  /// Reads the JSON form of the server API.
  factory Scheduled.fromJson(Json json) => Scheduled(
    id: json['id'] as String,
    kind: json['kind'] as String,
    state: json['state'] as String,
    atMs: json['atMs'] as int,
    session: json['session'] as String,
    content: Content.fromJson(json['content'] as Json),
    about: json['about'] == null ? null : MessageRef.fromJson(json['about'] as Json),
    error: json['error'] == null ? null : json['error'] as String,
  );

  /// For `UpdateScheduled` and `CancelScheduled`.
  final String id;

  /// What it is. One of `message`, `reminder`.
  final String kind;

  /// A message that has `failed` stays until it is changed or cancelled. One of `waiting`,
  /// `failed`.
  final String state;

  /// Its time.
  final int atMs;

  /// The conversation of a message. For a reminder, the user's own notes.
  final String session;

  /// Its text and other parts.
  final Content content;

  /// The message to which a reminder refers.
  final MessageRef? about;

  /// Why it has failed: the code of an error, such as `NOT_MEMBER`.
  final String? error;

  /// The JSON form of the server API.
  Json toJson() => {
    'id': id,
    'kind': kind,
    'state': state,
    'atMs': atMs,
    'session': session,
    'content': content.toJson(),
    if (about case final value?) 'about': value.toJson(),
    if (error case final value?) 'error': value,
  };

  @override
  Json get properties => toJson();
}

/// A reminder or a message that is scheduled.
final class ScheduledId with Value {
  /// Creates a value from its fields.
  const ScheduledId({
    required this.id,
    required this.atMs,
  });

  /// Reads the JSON form of the server API.
  factory ScheduledId.fromJson(Json json) => ScheduledId(
    id: json['id'] as String,
    atMs: json['atMs'] as int,
  );

  /// For `UpdateScheduled` and `CancelScheduled`.
  final String id;

  /// Its time.
  final int atMs;

  /// The JSON form of the server API.
  Json toJson() => {
    'id': id,
    'atMs': atMs,
  };

  @override
  Json get properties => toJson();
}

/// A page of results. The search is complete only when `nextPageToken` is absent. While an account
/// is being indexed, a page may be short, or after ten seconds even empty.
final class SearchMessagesResponse with Value {
  /// Creates a value from its fields.
  const SearchMessagesResponse({
    this.messages = const [],
    this.nextPageToken,
    required this.partial,
    this.searchedToMs,
  });

  /// Reads the JSON form of the server API.
  factory SearchMessagesResponse.fromJson(Json json) => SearchMessagesResponse(
    messages: json['messages'] == null ? const [] : List.unmodifiable((json['messages'] as List<Object?>).map((e) => Message.fromJson(e as Json))),
    nextPageToken: json['nextPageToken'] == null ? null : json['nextPageToken'] as String,
    partial: json['partial'] as bool,
    searchedToMs: json['searchedToMs'] == null ? null : json['searchedToMs'] as int,
  );

  /// The newest first.
  final List<Message> messages;

  /// Absent on the last page.
  final String? nextPageToken;

  /// The archive is not available, so older messages may be missing.
  final bool partial;

  /// All messages after this time have been searched. Absent on the last page.
  final int? searchedToMs;

  /// The JSON form of the server API.
  Json toJson() => {
    if (messages.isNotEmpty) 'messages': [for (final e in messages) e.toJson()],
    if (nextPageToken case final value?) 'nextPageToken': value,
    'partial': partial,
    if (searchedToMs case final value?) 'searchedToMs': value,
  };

  @override
  Json get properties => toJson();
}

/// The permanent position of a message.
final class SentMessage with Value {
  /// Creates a value from its fields.
  const SentMessage({
    required this.session,
    required this.msgid,
    required this.atMs,
  });

  /// Reads the JSON form of the server API.
  factory SentMessage.fromJson(Json json) => SentMessage(
    session: json['session'] as String,
    msgid: json['msgid'] as int,
    atMs: json['atMs'] as int,
  );

  /// The id of the conversation.
  final String session;

  /// Increases with each message and each change in the conversation.
  final int msgid;

  /// When the cluster accepted the message.
  final int atMs;

  /// The JSON form of the server API.
  Json toJson() => {
    'session': session,
    'msgid': msgid,
    'atMs': atMs,
  };

  @override
  Json get properties => toJson();
}

/// The next events of a device.
final class SyncResponse with Value {
  /// Creates a value from its fields.
  const SyncResponse({
    this.events = const [],
    required this.next,
    this.isCurrent,
  });

  /// Reads the JSON form of the server API.
  factory SyncResponse.fromJson(Json json) => SyncResponse(
    events: json['events'] == null ? const [] : List.unmodifiable((json['events'] as List<Object?>).map((e) => Event.fromJson(e as Json))),
    next: json['next'] as String,
    isCurrent: json['isCurrent'] == null ? null : json['isCurrent'] as bool,
  );

  /// In the order of each conversation. Empty if the wait timed out.
  final List<Event> events;

  /// For `since`. It is opaque, and has at most 2,000 ASCII characters.
  final String next;

  /// Only with `include`: whether the device has all events now.
  final bool? isCurrent;

  /// The JSON form of the server API.
  Json toJson() => {
    if (events.isNotEmpty) 'events': [for (final e in events) e.toJson()],
    'next': next,
    if (isCurrent case final value?) 'isCurrent': value,
  };

  @override
  Json get properties => toJson();
}

/// A thread as one member sees it.
final class Thread with Value {
  /// Creates a value from its fields.
  const Thread({
    required this.session,
    required this.root,
    required this.latest,
    required this.readTo,
    required this.unread,
  });

  /// Reads the JSON form of the server API.
  factory Thread.fromJson(Json json) => Thread(
    session: json['session'] as String,
    root: json['root'] as int,
    latest: json['latest'] as int,
    readTo: json['readTo'] as int,
    unread: json['unread'] as int,
  );

  /// The id of the conversation.
  final String session;

  /// The msgid of its root.
  final int root;

  /// The msgid of its newest reply; 0 if there is none, or only archived ones.
  final int latest;

  /// The member has read the replies up to this msgid.
  final int readTo;

  /// The number of later replies.
  final int unread;

  /// The JSON form of the server API.
  Json toJson() => {
    'session': session,
    'root': root,
    'latest': latest,
    'readTo': readTo,
    'unread': unread,
  };

  @override
  Json get properties => toJson();
}

/// A small picture for a file. It is downloaded like a file.
final class Thumbnail with Value {
  /// Creates a value from its fields.
  const Thumbnail({
    required this.id,
    required this.type,
    this.sizeBytes,
    required this.width,
    required this.height,
  });

  /// Reads the JSON form of the server API.
  factory Thumbnail.fromJson(Json json) => Thumbnail(
    id: json['id'] as String,
    type: json['type'] as String,
    sizeBytes: json['sizeBytes'] == null ? null : json['sizeBytes'] as int,
    width: json['width'] as int,
    height: json['height'] as int,
  );

  /// For `GetFileAddress`.
  final String id;

  /// A media type.
  final String type;

  /// Its size.
  final int? sizeBytes;

  /// In pixels.
  final int width;

  /// In pixels.
  final int height;

  /// The JSON form of the server API.
  Json toJson() => {
    'id': id,
    'type': type,
    if (sizeBytes case final value?) 'sizeBytes': value,
    'width': width,
    'height': height,
  };

  @override
  Json get properties => toJson();
}

/// What a user has not read. Replies that only a thread shows do not count.
final class UnreadTotals with Value {
  /// Creates a value from its fields.
  const UnreadTotals({
    required this.conversations,
    required this.messages,
    required this.notified,
  });

  /// Reads the JSON form of the server API.
  factory UnreadTotals.fromJson(Json json) => UnreadTotals(
    conversations: json['conversations'] as int,
    messages: json['messages'] as int,
    notified: json['notified'] as int,
  );

  /// The conversations that have unread messages, or are marked as unread.
  final int conversations;

  /// The sum of their `unread`.
  final int messages;

  /// The number for a badge: `messages` without requests, and without what the user has muted.
  final int notified;

  /// The JSON form of the server API.
  Json toJson() => {
    'conversations': conversations,
    'messages': messages,
    'notified': notified,
  };

  @override
  Json get properties => toJson();
}
