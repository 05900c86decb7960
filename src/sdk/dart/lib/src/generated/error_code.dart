// `npm run gen` writes this file. Do not edit it.
// dart format off

/// The stable name of an error. A later server may send names that are not listed.
extension type const ErrorCode(String name) {
  /// A ringset process is in a state that should be impossible: this is a bug.
  static const internal = ErrorCode('INTERNAL');

  /// No response arrived before the timeout. The request may still take effect.
  static const timeout = ErrorCode('TIMEOUT');

  /// The peer could not be reached.
  static const unreachable = ErrorCode('UNREACHABLE');

  /// The caller or the process stopped before a response arrived.
  static const cancelled = ErrorCode('CANCELLED');

  /// A bounded queue is full.
  static const overloaded = ErrorCode('OVERLOADED');

  /// This process does not support the request.
  static const unsupported = ErrorCode('UNSUPPORTED');

  /// This feature needs a newer cluster version.
  static const featureDisabled = ErrorCode('FEATURE_DISABLED');

  /// A frame announced more bytes than the limit.
  static const frameTooLarge = ErrorCode('FRAME_TOO_LARGE');

  /// The connection received bytes that are not a ringset frame, or very many invalid packets.
  static const badFrame = ErrorCode('BAD_FRAME');

  /// A packet of a known kind has malformed or out-of-range fields.
  static const badPacket = ErrorCode('BAD_PACKET');

  /// The process does not know this packet kind.
  static const unknownKind = ErrorCode('UNKNOWN_KIND');

  /// The packet is not allowed in the current state of the connection.
  static const unexpectedPacket = ErrorCode('UNEXPECTED_PACKET');

  /// The first packet did not arrive in time.
  static const handshakeTimeout = ErrorCode('HANDSHAKE_TIMEOUT');

  /// The client reads too slowly, and its backlog exceeded a limit.
  static const slowConsumer = ErrorCode('SLOW_CONSUMER');

  /// No data was received for twice the announced heartbeat interval.
  static const idleTimeout = ErrorCode('IDLE_TIMEOUT');

  /// The gateway has reached its limit of connections, in total or from the address of the client.
  static const tooManyConnections = ErrorCode('TOO_MANY_CONNECTIONS');

  /// The connect token is malformed or its signature is wrong.
  static const badToken = ErrorCode('BAD_TOKEN');

  /// The connect token has expired.
  static const tokenExpired = ErrorCode('TOKEN_EXPIRED');

  /// The caller is not a member of the session or not allowed to do this.
  static const forbidden = ErrorCode('FORBIDDEN');

  /// The peer belongs to another cluster.
  static const wrongCluster = ErrorCode('WRONG_CLUSTER');

  /// The user is banned and may not connect.
  static const banned = ErrorCode('BANNED');

  /// The sign-in was refused: the user is unknown, or the credentials are wrong.
  static const signInRefused = ErrorCode('SIGN_IN_REFUSED');

  /// The user has signed out, in this tab of the browser or in another one, or an operator has
  /// signed the user out.
  static const signedOut = ErrorCode('SIGNED_OUT');

  /// The token or renewal secret was issued before the user was signed out or banned.
  static const tokenRevoked = ErrorCode('TOKEN_REVOKED');

  /// The web page has an origin that may not use the cluster.
  static const originRefused = ErrorCode('ORIGIN_REFUSED');

  /// This set does not own the slot.
  static const moved = ErrorCode('MOVED');

  /// The set that has this user, group or room is down.
  static const setUnavailable = ErrorCode('SET_UNAVAILABLE');

  /// The home set of the session is overloaded.
  static const setOverloaded = ErrorCode('SET_OVERLOADED');

  /// The process has no routing table yet.
  static const noTable = ErrorCode('NO_TABLE');

  /// The free space for the data folder of the leader is below `storage.reserveBytes`.
  static const diskNearlyFull = ErrorCode('DISK_NEARLY_FULL');

  /// The message body exceeds `limits.bodyBytes`.
  static const bodyTooLarge = ErrorCode('BODY_TOO_LARGE');

  /// The header of the message asks for a feature that this cluster does not have.
  static const unsupportedMessage = ErrorCode('UNSUPPORTED_MESSAGE');

  /// A uid is empty, longer than 64 bytes, not well-formed Unicode, or contains control
  /// characters. At an entry point, it may also not contain invisible characters, and must have
  /// the Unicode form NFC.
  static const badUid = ErrorCode('BAD_UID');

  /// The session id is malformed.
  static const badSession = ErrorCode('BAD_SESSION');

  /// The message id is older than the deduplication window of its device, or a later message of
  /// its stream is stored. The message was either stored or abandoned before.
  static const duplicateExpired = ErrorCode('DUPLICATE_EXPIRED');

  /// The message id or idempotency key was used before with different content.
  static const messageIdReused = ErrorCode('MESSAGE_ID_REUSED');

  /// The sender has reached the limit of unexpired idempotency keys in this conversation.
  static const tooManyKeys = ErrorCode('TOO_MANY_KEYS');

  /// The message arrived before its predecessor was stored, or a newer connection of its device
  /// has written to the session. An earlier attempt may still succeed.
  static const outOfOrder = ErrorCode('OUT_OF_ORDER');

  /// The message is not allowed.
  static const messageRefused = ErrorCode('MESSAGE_REFUSED');

  /// The message could not be examined.
  static const hookFailed = ErrorCode('HOOK_FAILED');

  /// The connection sends faster than its limit.
  static const rateLimited = ErrorCode('RATE_LIMITED');

  /// A newer connection of the same device replaced this one, or an operator ended it.
  static const kicked = ErrorCode('KICKED');

  /// The user has connected with another device, and the number of connected devices of this class
  /// is limited.
  static const deviceReplaced = ErrorCode('DEVICE_REPLACED');

  /// The address belongs to a port of another kind than the client needs.
  static const wrongPort = ErrorCode('WRONG_PORT');

  /// The SDK client was closed before it sent the request.
  static const clientClosed = ErrorCode('CLIENT_CLOSED');

  /// The SDK client has not been connected yet.
  static const notConnected = ErrorCode('NOT_CONNECTED');

  /// The store of the SDK client could not be read or written.
  static const storeFailed = ErrorCode('STORE_FAILED');

  /// The store of the SDK client does not contain the state of a client.
  static const storeDamaged = ErrorCode('STORE_DAMAGED');

  /// The store of the SDK client belongs to a server at another address.
  static const storeOfOtherServer = ErrorCode('STORE_OF_OTHER_SERVER');

  /// An HTTP request is malformed or too large, or its path does not exist.
  static const badRequest = ErrorCode('BAD_REQUEST');

  /// The HTTP request is larger than the server API (1 MiB) or a proxy accepts, or the JSON of a
  /// request has too many levels or values.
  static const requestTooLarge = ErrorCode('REQUEST_TOO_LARGE');

  /// The HTTP entry point, which signs users in, does not respond.
  static const noEntryPoint = ErrorCode('NO_ENTRY_POINT');

  /// No gateway has accepted the client before the timeout.
  static const noGateway = ErrorCode('NO_GATEWAY');

  /// An SDK call has a missing or invalid argument.
  static const invalidArgument = ErrorCode('INVALID_ARGUMENT');

  /// The configuration breaks a rule.
  static const configInvalid = ErrorCode('CONFIG_INVALID');

  /// A later version of ringset has written the data. It was not changed.
  static const formatTooNew = ErrorCode('FORMAT_TOO_NEW');

  /// The group does not exist.
  static const groupNotFound = ErrorCode('GROUP_NOT_FOUND');

  /// A group with this name exists, or has existed.
  static const groupExists = ErrorCode('GROUP_EXISTS');

  /// The group was dissolved.
  static const groupDissolved = ErrorCode('GROUP_DISSOLVED');

  /// The user is not a member of the group.
  static const notMember = ErrorCode('NOT_MEMBER');

  /// Only an admin of the group may do this.
  static const notAdmin = ErrorCode('NOT_ADMIN');

  /// Only the owner of the group may do this.
  static const notOwner = ErrorCode('NOT_OWNER');

  /// The owner of a group cannot be removed, muted or given another role.
  static const targetIsOwner = ErrorCode('TARGET_IS_OWNER');

  /// A user that the change names is not a member of the group.
  static const targetNotMember = ErrorCode('TARGET_NOT_MEMBER');

  /// An admin has muted the user in this group.
  static const memberMuted = ErrorCode('MEMBER_MUTED');

  /// Only admins may write to this group.
  static const groupMuted = ErrorCode('GROUP_MUTED');

  /// The group is in slow mode, and the user has written too recently.
  static const slowMode = ErrorCode('SLOW_MODE');

  /// The group is archived.
  static const groupArchived = ErrorCode('GROUP_ARCHIVED');

  /// The group has reached its limit of members, or of requests to join.
  static const groupFull = ErrorCode('GROUP_FULL');

  /// The group can be joined only with an invitation.
  static const groupClosed = ErrorCode('GROUP_CLOSED');

  /// The invitation is wrong, has expired or was revoked.
  static const inviteInvalid = ErrorCode('INVITE_INVALID');

  /// An admin has removed the user, who cannot join again without an admin.
  static const memberRemoved = ErrorCode('MEMBER_REMOVED');

  /// The group is too large to report who has read a message.
  static const groupTooLarge = ErrorCode('GROUP_TOO_LARGE');

  /// The user has joined this group too often in the last hour.
  static const tooManyJoins = ErrorCode('TOO_MANY_JOINS');

  /// The user has become a guest or has lost access since asking to join.
  static const joinRequestInvalid = ErrorCode('JOIN_REQUEST_INVALID');

  /// The user has asked to join this group less than a minute ago.
  static const requestTooSoon = ErrorCode('REQUEST_TOO_SOON');

  /// The name of a room is empty, longer than 64 bytes, not well-formed Unicode, or contains
  /// control characters.
  static const badRoom = ErrorCode('BAD_ROOM');

  /// The room receives more messages than its limit.
  static const roomBusy = ErrorCode('ROOM_BUSY');

  /// Only back ends may send to this room.
  static const roomReadOnly = ErrorCode('ROOM_READ_ONLY');

  /// The user is banned from this room, and may neither listen nor send.
  static const roomBanned = ErrorCode('ROOM_BANNED');

  /// The connection is in as many rooms as it may be.
  static const tooManyRooms = ErrorCode('TOO_MANY_ROOMS');

  /// The conversation has no content message with this msgid that the user may read.
  static const messageNotFound = ErrorCode('MESSAGE_NOT_FOUND');

  /// The message was recalled.
  static const messageRecalled = ErrorCode('MESSAGE_RECALLED');

  /// Only the sender of a message may edit or recall it.
  static const notAuthor = ErrorCode('NOT_AUTHOR');

  /// The time in which the message could be edited or recalled is over.
  static const editWindowOver = ErrorCode('EDIT_WINDOW_OVER');

  /// The message has reached its limit of 50 edits.
  static const tooManyEdits = ErrorCode('TOO_MANY_EDITS');

  /// The message has reached its limit of 20 different emoji, or of 5,000 reactions.
  static const tooManyReactions = ErrorCode('TOO_MANY_REACTIONS');

  /// The thread has reached its limit of 5,000 replies.
  static const tooManyReplies = ErrorCode('TOO_MANY_REPLIES');

  /// The conversation has reached its limit of 20 pinned messages.
  static const tooManyPins = ErrorCode('TOO_MANY_PINS');

  /// The sender has blocked the other member.
  static const userBlocked = ErrorCode('USER_BLOCKED');

  /// The user has blocked 1,000 users, or has settings for 100,000 conversations.
  static const tooManySettings = ErrorCode('TOO_MANY_SETTINGS');

  /// The privacy settings of a user do not allow the caller to add that user to groups.
  static const addRefused = ErrorCode('ADD_REFUSED');

  /// The user has begun too many conversations in the last hour.
  static const tooManyNewConversations = ErrorCode('TOO_MANY_NEW_CONVERSATIONS');

  /// The user has created too many groups in the last hour.
  static const tooManyNewGroups = ErrorCode('TOO_MANY_NEW_GROUPS');

  /// The stored messages or other data of the user, or of the tenant, have reached their quota.
  static const storageQuotaExceeded = ErrorCode('STORAGE_QUOTA_EXCEEDED');

  /// The conversation has no messages.
  static const conversationEmpty = ErrorCode('CONVERSATION_EMPTY');

  /// Messages of the conversation wait for 64 different timers.
  static const tooManyTimers = ErrorCode('TOO_MANY_TIMERS');

  /// These messages are in the archive, which does not answer.
  static const archiveUnavailable = ErrorCode('ARCHIVE_UNAVAILABLE');

  /// The search has no word, or an invalid position.
  static const badSearch = ErrorCode('BAD_SEARCH');

  /// The link was already used, has expired, or was replaced by a newer one.
  static const invitationInvalid = ErrorCode('INVITATION_INVALID');

  /// The uid belongs to an erased user or a deleted bot, and is never reused.
  static const uidRetired = ErrorCode('UID_RETIRED');

  /// An account with this name exists.
  static const accountExists = ErrorCode('ACCOUNT_EXISTS');

  /// The password is too short or too easy to guess.
  static const passwordWeak = ErrorCode('PASSWORD_WEAK');

  /// The account needs a second factor.
  static const secondFactorRequired = ErrorCode('SECOND_FACTOR_REQUIRED');

  /// The code or passkey is wrong or was used.
  static const secondFactorRefused = ErrorCode('SECOND_FACTOR_REFUSED');

  /// Too many codes were wrong.
  static const codesPaused = ErrorCode('CODES_PAUSED');

  /// The ticket has expired.
  static const ticketExpired = ErrorCode('TICKET_EXPIRED');

  /// Your account at the identity provider may not use this service.
  static const notAdmitted = ErrorCode('NOT_ADMITTED');

  /// The file does not exist, or the user may not read its message.
  static const fileNotFound = ErrorCode('FILE_NOT_FOUND');

  /// A file of the message is not an unused upload of its sender to this conversation.
  static const fileNotAttachable = ErrorCode('FILE_NOT_ATTACHABLE');

  /// The file is larger than `files.maxBytes`.
  static const fileTooLarge = ErrorCode('FILE_TOO_LARGE');

  /// The cluster does not accept this type of file.
  static const fileTypeRefused = ErrorCode('FILE_TYPE_REFUSED');

  /// The files of the user would exceed `files.bytesPerUser`.
  static const fileQuotaExceeded = ErrorCode('FILE_QUOTA_EXCEEDED');

  /// The file has its content already, or belongs to a message.
  static const fileAlreadyUsed = ErrorCode('FILE_ALREADY_USED');

  /// The upload or download was too slow.
  static const transferTooSlow = ErrorCode('TRANSFER_TOO_SLOW');

  /// The cluster accepts no files.
  static const fileUploadsOff = ErrorCode('FILE_UPLOADS_OFF');

  /// The cluster has no store for files.
  static const fileStoreMissing = ErrorCode('FILE_STORE_MISSING');

  /// The cluster is a trial restore or was replaced, so it changes no other system.
  static const notInProduction = ErrorCode('NOT_IN_PRODUCTION');

  /// The store for files does not name this cluster as its owner.
  static const fileStoreNotOwned = ErrorCode('FILE_STORE_NOT_OWNED');

  /// The store for files is full or has failed.
  static const fileStoreFailed = ErrorCode('FILE_STORE_FAILED');

  /// The request names a user, group or room outside the tenant of the API key or of the user.
  static const outsideTenant = ErrorCode('OUTSIDE_TENANT');

  /// The operator has suspended this tenant.
  static const tenantSuspended = ErrorCode('TENANT_SUSPENDED');

  /// The operator has banned this user, so the key of a tenant cannot lift the ban or act as the
  /// user.
  static const bannedByOperator = ErrorCode('BANNED_BY_OPERATOR');

  /// No user has this uid or handle.
  static const userUnknown = ErrorCode('USER_UNKNOWN');

  /// The user is deactivated.
  static const userDeactivated = ErrorCode('USER_DEACTIVATED');

  /// The name, handle, status or picture is not allowed.
  static const badProfile = ErrorCode('BAD_PROFILE');

  /// Another user has this handle, or one that looks like it.
  static const handleTaken = ErrorCode('HANDLE_TAKEN');

  /// The search for people is switched off.
  static const directorySearchOff = ErrorCode('DIRECTORY_SEARCH_OFF');

  /// An address that a user has supplied is not a public HTTPS address.
  static const addressForbidden = ErrorCode('ADDRESS_FORBIDDEN');

  /// Another system could not be reached, or its answer was too late or too large.
  static const httpFailed = ErrorCode('HTTP_FAILED');

  /// No running instance handles this request for this user.
  static const noHandler = ErrorCode('NO_HANDLER');

  /// The handler has refused the request.
  static const handlerRefused = ErrorCode('HANDLER_REFUSED');

  /// The handler has ended with an unexpected error.
  static const handlerFailed = ErrorCode('HANDLER_FAILED');

  /// The connection to the handler was lost, and the result of the request is unknown.
  static const handlerLost = ErrorCode('HANDLER_LOST');

  /// Instances were lost repeatedly while they ran this request, so it is not retried.
  static const handlerCrashed = ErrorCode('HANDLER_CRASHED');

  /// The streamed message has ended.
  static const streamEnded = ErrorCode('STREAM_ENDED');

  /// The cluster does not offer this call to this user.
  static const callNotAllowed = ErrorCode('CALL_NOT_ALLOWED');

  /// The call has ended, or continues on another device.
  static const callOver = ErrorCode('CALL_OVER');

  /// The call has no free place.
  static const callFull = ErrorCode('CALL_FULL');

  /// A media server has failed.
  static const mediaFailed = ErrorCode('MEDIA_FAILED');

  /// The user already has a call to telephones.
  static const lineBusy = ErrorCode('LINE_BUSY');

  /// The sender was erased.
  static const userErased = ErrorCode('USER_ERASED');

  /// The file is not a usable export.
  static const exportInvalid = ErrorCode('EXPORT_INVALID');

  /// The import has stopped before its end.
  static const importStopped = ErrorCode('IMPORT_STOPPED');

  /// People have used the conversation, so it takes no more history.
  static const conversationInUse = ErrorCode('CONVERSATION_IN_USE');

  /// The import has ended, but a part of the history is missing.
  static const importIncomplete = ErrorCode('IMPORT_INCOMPLETE');

  /// The MQTT topic or topic filter is not one of those that ringset has.
  static const badTopic = ErrorCode('BAD_TOPIC');

  /// The MQTT session has too many subscriptions, or their filters are too long.
  static const tooManySubscriptions = ErrorCode('TOO_MANY_SUBSCRIPTIONS');

  /// The cluster sends no push notifications of this kind.
  static const pushDisabled = ErrorCode('PUSH_DISABLED');

  /// The user has no reminder or scheduled message with this id.
  static const scheduledNotFound = ErrorCode('SCHEDULED_NOT_FOUND');

  /// The reminder or scheduled message has already been sent.
  static const alreadySent = ErrorCode('ALREADY_SENT');

  /// The scheduled message could not be sent within a day after its time.
  static const scheduleMissed = ErrorCode('SCHEDULE_MISSED');

  /// The scheduled message is from a backup or a recovered set, and may have been sent, changed or
  /// cancelled since.
  static const scheduleRestored = ErrorCode('SCHEDULE_RESTORED');

  /// The message was scheduled on a device that has been signed out since.
  static const scheduleSignedOut = ErrorCode('SCHEDULE_SIGNED_OUT');

  /// One side of a connection does not accept the certificate of the other.
  static const unauthenticated = ErrorCode('UNAUTHENTICATED');

  /// The process at this address is not the expected node.
  static const wrongNode = ErrorCode('WRONG_NODE');

  /// The group has no leader at the moment.
  static const noLeader = ErrorCode('NO_LEADER');

  /// Leadership changed while the request was being replicated.
  static const proposalDropped = ErrorCode('PROPOSAL_DROPPED');

  /// A process that started later with the same id has replaced this one in the cluster.
  static const replaced = ErrorCode('REPLACED');

  /// Another request changed the access of the user at the same time.
  static const userChanged = ErrorCode('USER_CHANGED');

  /// This replica is not the leader of its group.
  static const notLeader = ErrorCode('NOT_LEADER');

  /// The request was routed with an outdated owner of its slot.
  static const staleSlot = ErrorCode('STALE_SLOT');

  /// The slot is in the last phase of its move to another set.
  static const slotSealed = ErrorCode('SLOT_SEALED');

  /// The request was routed with a newer table than this router has.
  static const routerBehind = ErrorCode('ROUTER_BEHIND');

  /// The lease of this gateway instance has expired, and its routes were removed.
  static const transferExpired = ErrorCode('TRANSFER_EXPIRED');

  /// The nodes have a routing table that the arbiter group did not issue.
  static const epochConflict = ErrorCode('EPOCH_CONFLICT');

  /// The message begins a conversation, which the set of its sender has not counted yet.
  static const quotaNeeded = ErrorCode('QUOTA_NEEDED');

  /// A process already uses this data folder or port.
  static const alreadyRunning = ErrorCode('ALREADY_RUNNING');

  /// The cluster has no node of that name.
  static const nodeUnknown = ErrorCode('NODE_UNKNOWN');

  /// The disk of the data folder is full, or a read or write failed. The process stops.
  static const diskFailed = ErrorCode('DISK_FAILED');

  /// Checksum verification of the data folder failed.
  static const dataDamaged = ErrorCode('DATA_DAMAGED');

  /// The database directory was deleted, replaced or unmounted.
  static const dataGone = ErrorCode('DATA_GONE');

  /// A stored row has a version that this release cannot read.
  static const rowVersionUnknown = ErrorCode('ROW_VERSION_UNKNOWN');

  /// Another process or client has locked the data.
  static const dataLocked = ErrorCode('DATA_LOCKED');

  /// The process has reached its limit of open file descriptors.
  static const noDescriptors = ErrorCode('NO_DESCRIPTORS');

  /// The operating system denies access to the data folder.
  static const dataInaccessible = ErrorCode('DATA_INACCESSIBLE');

  /// The package `level` uses another version of `classic-level` than the one that ringset needs.
  static const wrongBinding = ErrorCode('WRONG_BINDING');

  /// The command line is invalid.
  static const usage = ErrorCode('USAGE');

  /// A node process exited unexpectedly.
  static const nodeFailed = ErrorCode('NODE_FAILED');

  /// The cluster has no such slot.
  static const slotUnknown = ErrorCode('SLOT_UNKNOWN');

  /// The slot is moving to another set.
  static const slotMoving = ErrorCode('SLOT_MOVING');

  /// The slot is pinned to another set.
  static const slotPinned = ErrorCode('SLOT_PINNED');

  /// The cluster has no such tenant.
  static const tenantUnknown = ErrorCode('TENANT_UNKNOWN');

  /// Another tenant has this name, or some of the names with this prefix.
  static const tenantOverlaps = ErrorCode('TENANT_OVERLAPS');

  /// The cluster has no slot numbers left for another tenant.
  static const tooManyTenants = ErrorCode('TOO_MANY_TENANTS');

  /// The tenant has API keys, or was declared before the first start.
  static const tenantInUse = ErrorCode('TENANT_IN_USE');

  /// The routing table of this epoch is no longer kept, or does not exist yet.
  static const epochNotKept = ErrorCode('EPOCH_NOT_KEPT');

  /// The cluster has no set of that name.
  static const setUnknown = ErrorCode('SET_UNKNOWN');

  /// Another set of the cluster has or had that name.
  static const setUsed = ErrorCode('SET_USED');

  /// The set still has slots, moves, messages for other sets, or data of slots that have moved.
  static const setNotEmpty = ErrorCode('SET_NOT_EMPTY');

  /// No other set of the cluster accepts slots.
  static const lastSet = ErrorCode('LAST_SET');

  /// Users are pinned to the set, or a tenant is kept in it.
  static const setPinned = ErrorCode('SET_PINNED');

  /// The set is being removed and accepts no slots or users.
  static const setDraining = ErrorCode('SET_DRAINING');

  /// The set is lost. It accepts no slots or users; its data is read from one replica until the
  /// last slot has moved away.
  static const setLost = ErrorCode('SET_LOST');

  /// Fault injection is disabled on the node: `cluster.faultControl` is off.
  static const faultControlOff = ErrorCode('FAULT_CONTROL_OFF');

  /// The group has no replica with that number.
  static const replicaUnknown = ErrorCode('REPLICA_UNKNOWN');

  /// The number of a new replica must be higher than all numbers that its group has used.
  static const replicaUsed = ErrorCode('REPLICA_USED');

  /// The replica has no vote in its group.
  static const notVoter = ErrorCode('NOT_VOTER');

  /// The replica has not responded recently.
  static const replicaDown = ErrorCode('REPLICA_DOWN');

  /// The replica may have lost data on its disk. It does not vote or count towards a majority
  /// until it has caught up.
  static const replicaQuarantined = ErrorCode('REPLICA_QUARANTINED');

  /// The replica is too far behind the log of the leader.
  static const replicaBehind = ErrorCode('REPLICA_BEHIND');

  /// The replica is the leader of its group.
  static const replicaLeads = ErrorCode('REPLICA_LEADS');

  /// Another change of the members or the leader of the group is in progress.
  static const changePending = ErrorCode('CHANGE_PENDING');

  /// The change would leave the group without a reachable majority.
  static const quorumAtRisk = ErrorCode('QUORUM_AT_RISK');

  /// The replica is the only voter of its group.
  static const lastVoter = ErrorCode('LAST_VOTER');

  /// This version of ringset is older than the cluster version.
  static const versionTooOld = ErrorCode('VERSION_TOO_OLD');

  /// The data is from a version of ringset before 3.0.0, or its upgrade to 3.0.0 was not
  /// finalized. It was not changed.
  static const formatTooOld = ErrorCode('FORMAT_TOO_OLD');

  /// The hand-over of leadership timed out.
  static const handOverFailed = ErrorCode('HAND_OVER_FAILED');

  /// The cluster has no gateway of that name.
  static const transferUnknown = ErrorCode('TRANSFER_UNKNOWN');

  /// No other gateway or logic service of the set is up.
  static const lastTransfer = ErrorCode('LAST_TRANSFER');

  /// This action needs a sign-in of the last 15 minutes.
  static const signInTooOld = ErrorCode('SIGN_IN_TOO_OLD');

  /// More than 1,000 users would be banned from the room.
  static const tooManyRoomBans = ErrorCode('TOO_MANY_ROOM_BANS');

  /// A file with the cluster secret, a credential or the certificate authority is missing or
  /// cannot be read.
  static const secretMissing = ErrorCode('SECRET_MISSING');

  /// The credential is malformed, has expired, or belongs to another node.
  static const badCredential = ErrorCode('BAD_CREDENTIAL');

  /// This step of replacing the certificate authority or the cluster secret is not safe yet.
  static const rotationOutOfOrder = ErrorCode('ROTATION_OUT_OF_ORDER');

  /// There is no built-in account with this name.
  static const accountNotFound = ErrorCode('ACCOUNT_NOT_FOUND');

  /// The API key is missing, unknown or revoked.
  static const apiKeyInvalid = ErrorCode('API_KEY_INVALID');

  /// The API key has expired.
  static const apiKeyExpired = ErrorCode('API_KEY_EXPIRED');

  /// The API key lacks the scope of this method.
  static const scopeMissing = ErrorCode('SCOPE_MISSING');

  /// A key with a tenant may issue tokens and links only while tenants are isolated.
  static const tenantNotIsolated = ErrorCode('TENANT_NOT_ISOLATED');

  /// The server API has no such method.
  static const methodUnknown = ErrorCode('METHOD_UNKNOWN');

  /// The Idempotency-Key was used for a request with other content.
  static const idempotencyKeyReused = ErrorCode('IDEMPOTENCY_KEY_REUSED');

  /// A call with this Idempotency-Key is still in progress.
  static const idempotencyKeyInUse = ErrorCode('IDEMPOTENCY_KEY_IN_USE');

  /// Another call of this device, the limit of devices, or an operator has ended the wait.
  static const syncInterrupted = ErrorCode('SYNC_INTERRUPTED');

  /// The user has too many persistent MQTT sessions.
  static const tooManyMqttSessions = ErrorCode('TOO_MANY_MQTT_SESSIONS');

  /// Another API key has this name.
  static const apiKeyExists = ErrorCode('API_KEY_EXISTS');

  /// The cluster has 256 API keys.
  static const tooManyApiKeys = ErrorCode('TOO_MANY_API_KEYS');

  /// A cluster-wide setting is unknown, or its value is not allowed.
  static const settingInvalid = ErrorCode('SETTING_INVALID');

  /// The history of the settings does not have that version.
  static const settingsVersionUnknown = ErrorCode('SETTINGS_VERSION_UNKNOWN');

  /// The change would delete data.
  static const deletionUnconfirmed = ErrorCode('DELETION_UNCONFIRMED');

  /// Another change of the settings came first.
  static const settingsChanged = ErrorCode('SETTINGS_CHANGED');

  /// Another process is running as this node.
  static const nodeDuplicate = ErrorCode('NODE_DUPLICATE');

  /// The data folder is a copy of a node that is running elsewhere.
  static const nodeCopied = ErrorCode('NODE_COPIED');

  /// The backup was interrupted by a change of a leader, a restart or a timeout.
  static const backupInterrupted = ErrorCode('BACKUP_INTERRUPTED');

  /// The cluster keeps no journal of events.
  static const journalOff = ErrorCode('JOURNAL_OFF');

  /// The configuration has no sink of this name.
  static const sinkUnknown = ErrorCode('SINK_UNKNOWN');

  /// The receiver of a sink could not be reached, or has refused the events.
  static const sinkFailed = ErrorCode('SINK_FAILED');

  /// The schema of the archive has the messages of another cluster.
  static const archiveForeign = ErrorCode('ARCHIVE_FOREIGN');

  /// The archive lacks messages that the cluster has written to it.
  static const archiveBehind = ErrorCode('ARCHIVE_BEHIND');

  /// The archive belongs to the original of this cluster, or to a restored copy of it.
  static const archiveNotOwned = ErrorCode('ARCHIVE_NOT_OWNED');

  /// A setting or a missing privilege of the database prevents the durable storage of messages.
  static const archiveUnsuitable = ErrorCode('ARCHIVE_UNSUITABLE');

  /// The archive has lost messages that have left the routers.
  static const archiveIncomplete = ErrorCode('ARCHIVE_INCOMPLETE');

  /// The configuration has no archive.
  static const archiveNotConfigured = ErrorCode('ARCHIVE_NOT_CONFIGURED');

  /// The node has no supervisor that would start it again.
  static const notSupervised = ErrorCode('NOT_SUPERVISED');

  /// The arbiters have a leader or can elect one, so they need no recovery.
  static const arbitersAlive = ErrorCode('ARBITERS_ALIVE');
}
