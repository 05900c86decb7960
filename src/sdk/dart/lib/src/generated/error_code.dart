// `npm run gen` writes this file. Do not edit it.
// dart format off

/// The stable name of an error. A later server may send names that are not listed.
extension type const ErrorCode(String name) {
  /// A ringset process reached an invalid internal state. This is a bug.
  static const internal = ErrorCode('INTERNAL');

  /// No response arrived before the timeout. The request may still take effect.
  static const timeout = ErrorCode('TIMEOUT');

  /// The peer could not be reached.
  static const unreachable = ErrorCode('UNREACHABLE');

  /// The caller or the process stopped before a response arrived.
  static const cancelled = ErrorCode('CANCELLED');

  /// The request was rejected because a queue is full.
  static const overloaded = ErrorCode('OVERLOADED');

  /// This process does not support the request.
  static const unsupported = ErrorCode('UNSUPPORTED');

  /// This feature requires a newer cluster version.
  static const featureDisabled = ErrorCode('FEATURE_DISABLED');

  /// A frame exceeds the size limit.
  static const frameTooLarge = ErrorCode('FRAME_TOO_LARGE');

  /// The connection received data that is not a ringset frame, or too many invalid packets.
  static const badFrame = ErrorCode('BAD_FRAME');

  /// A packet has malformed or out-of-range fields.
  static const badPacket = ErrorCode('BAD_PACKET');

  /// The process does not recognize this packet kind.
  static const unknownKind = ErrorCode('UNKNOWN_KIND');

  /// The packet is not allowed in the current state of the connection.
  static const unexpectedPacket = ErrorCode('UNEXPECTED_PACKET');

  /// The first packet did not arrive in time.
  static const handshakeTimeout = ErrorCode('HANDSHAKE_TIMEOUT');

  /// The client is reading too slowly, and its backlog exceeded a limit.
  static const slowConsumer = ErrorCode('SLOW_CONSUMER');

  /// No data was received for twice the announced heartbeat interval.
  static const idleTimeout = ErrorCode('IDLE_TIMEOUT');

  /// The gateway has reached its total or per-address connection limit.
  static const tooManyConnections = ErrorCode('TOO_MANY_CONNECTIONS');

  /// The connect token is malformed or its signature is invalid.
  static const badToken = ErrorCode('BAD_TOKEN');

  /// The connect token has expired.
  static const tokenExpired = ErrorCode('TOKEN_EXPIRED');

  /// The caller is not a member of the session or lacks the required permission.
  static const forbidden = ErrorCode('FORBIDDEN');

  /// The peer belongs to another cluster.
  static const wrongCluster = ErrorCode('WRONG_CLUSTER');

  /// The user is banned and may not connect.
  static const banned = ErrorCode('BANNED');

  /// Sign-in failed: unknown user or incorrect credentials.
  static const signInRefused = ErrorCode('SIGN_IN_REFUSED');

  /// The user signed out in this or another browser tab, or was signed out by an operator.
  static const signedOut = ErrorCode('SIGNED_OUT');

  /// The token or renewal secret was issued before the user was signed out or banned.
  static const tokenRevoked = ErrorCode('TOKEN_REVOKED');

  /// The web page's origin is not allowed to access the cluster.
  static const originRefused = ErrorCode('ORIGIN_REFUSED');

  /// This set does not own the slot.
  static const moved = ErrorCode('MOVED');

  /// The set that hosts this user, group or room is down.
  static const setUnavailable = ErrorCode('SET_UNAVAILABLE');

  /// The set went down while the request was on its way. The request may have taken effect.
  static const setInterrupted = ErrorCode('SET_INTERRUPTED');

  /// The session's home set is overloaded.
  static const setOverloaded = ErrorCode('SET_OVERLOADED');

  /// The process has no routing table yet.
  static const noTable = ErrorCode('NO_TABLE');

  /// Free disk space on the leader is below `storage.reserveBytes`.
  static const diskNearlyFull = ErrorCode('DISK_NEARLY_FULL');

  /// The message body exceeds `limits.bodyBytes`.
  static const bodyTooLarge = ErrorCode('BODY_TOO_LARGE');

  /// The message header uses a feature that this cluster does not support.
  static const unsupportedMessage = ErrorCode('UNSUPPORTED_MESSAGE');

  /// A uid is empty, longer than 64 bytes, not well-formed Unicode, or contains control
  /// characters. Entry points also reject uids that contain invisible characters or are not
  /// NFC-normalized.
  static const badUid = ErrorCode('BAD_UID');

  /// The session id is malformed.
  static const badSession = ErrorCode('BAD_SESSION');

  /// The message id is outside the device's deduplication window, or a later message in the same
  /// stream has been stored. The message has already been either stored or abandoned.
  static const duplicateExpired = ErrorCode('DUPLICATE_EXPIRED');

  /// The message id or idempotency key has already been used with different content.
  static const messageIdReused = ErrorCode('MESSAGE_ID_REUSED');

  /// The sender has reached the limit of unexpired idempotency keys in this conversation, or for
  /// other changes.
  static const tooManyKeys = ErrorCode('TOO_MANY_KEYS');

  /// The message arrived before its predecessor was stored, or a newer connection from the same
  /// device has written to the session. An earlier attempt may still succeed.
  static const outOfOrder = ErrorCode('OUT_OF_ORDER');

  /// The message was rejected.
  static const messageRefused = ErrorCode('MESSAGE_REFUSED');

  /// The message could not be checked.
  static const hookFailed = ErrorCode('HOOK_FAILED');

  /// The rate limit was exceeded.
  static const rateLimited = ErrorCode('RATE_LIMITED');

  /// The connection was replaced by a newer one from the same device, or closed by an operator.
  static const kicked = ErrorCode('KICKED');

  /// The user connected from another device and exceeded the limit for this device class.
  static const deviceReplaced = ErrorCode('DEVICE_REPLACED');

  /// The client connected to the wrong kind of port.
  static const wrongPort = ErrorCode('WRONG_PORT');

  /// The SDK client was closed before it sent the request.
  static const clientClosed = ErrorCode('CLIENT_CLOSED');

  /// The SDK client has not been connected yet.
  static const notConnected = ErrorCode('NOT_CONNECTED');

  /// The SDK client's store could not be read or written.
  static const storeFailed = ErrorCode('STORE_FAILED');

  /// The SDK client's store does not contain valid client state.
  static const storeDamaged = ErrorCode('STORE_DAMAGED');

  /// The SDK client's store was created for a different server address.
  static const storeOfOtherServer = ErrorCode('STORE_OF_OTHER_SERVER');

  /// An HTTP request is malformed or too large, or its path does not exist.
  static const badRequest = ErrorCode('BAD_REQUEST');

  /// The HTTP request exceeds the size limit of the server API (1 MiB) or of a proxy, or its JSON
  /// is nested too deeply or has too many values.
  static const requestTooLarge = ErrorCode('REQUEST_TOO_LARGE');

  /// The HTTP entry point, which signs users in, is not responding.
  static const noEntryPoint = ErrorCode('NO_ENTRY_POINT');

  /// No gateway accepted the connection before the timeout.
  static const noGateway = ErrorCode('NO_GATEWAY');

  /// An SDK call has a missing or invalid argument.
  static const invalidArgument = ErrorCode('INVALID_ARGUMENT');

  /// The configuration is invalid.
  static const configInvalid = ErrorCode('CONFIG_INVALID');

  /// The data was written by a newer version of ringset. It has not been modified.
  static const formatTooNew = ErrorCode('FORMAT_TOO_NEW');

  /// The group does not exist.
  static const groupNotFound = ErrorCode('GROUP_NOT_FOUND');

  /// This group name is already taken.
  static const groupExists = ErrorCode('GROUP_EXISTS');

  /// The name belongs to a group that a user created, that was deleted, or that has another
  /// spelling.
  static const groupNameTaken = ErrorCode('GROUP_NAME_TAKEN');

  /// The group was dissolved.
  static const groupDissolved = ErrorCode('GROUP_DISSOLVED');

  /// The user is not a member of the group.
  static const notMember = ErrorCode('NOT_MEMBER');

  /// Only a group admin can do this.
  static const notAdmin = ErrorCode('NOT_ADMIN');

  /// Only the group owner can do this.
  static const notOwner = ErrorCode('NOT_OWNER');

  /// The owner of a group cannot be removed, muted or given another role.
  static const targetIsOwner = ErrorCode('TARGET_IS_OWNER');

  /// One of the specified users is not a member of the group.
  static const targetNotMember = ErrorCode('TARGET_NOT_MEMBER');

  /// An admin has muted the user in this group.
  static const memberMuted = ErrorCode('MEMBER_MUTED');

  /// Only admins can post in this group.
  static const groupMuted = ErrorCode('GROUP_MUTED');

  /// The group is in slow mode, and the user posted too recently.
  static const slowMode = ErrorCode('SLOW_MODE');

  /// The group is archived.
  static const groupArchived = ErrorCode('GROUP_ARCHIVED');

  /// The group has reached its member limit or its limit of pending join requests.
  static const groupFull = ErrorCode('GROUP_FULL');

  /// The group can be joined only with an invitation.
  static const groupClosed = ErrorCode('GROUP_CLOSED');

  /// The invitation is invalid, has expired or was revoked.
  static const inviteInvalid = ErrorCode('INVITE_INVALID');

  /// The user was removed by an admin and cannot rejoin on their own.
  static const memberRemoved = ErrorCode('MEMBER_REMOVED');

  /// The group is too large to report who has read a message.
  static const groupTooLarge = ErrorCode('GROUP_TOO_LARGE');

  /// The user has joined this group too often in the last hour.
  static const tooManyJoins = ErrorCode('TOO_MANY_JOINS');

  /// The user has become a guest or has lost access since asking to join.
  static const joinRequestInvalid = ErrorCode('JOIN_REQUEST_INVALID');

  /// The user already asked to join this group less than a minute ago.
  static const requestTooSoon = ErrorCode('REQUEST_TOO_SOON');

  /// The room name is empty, longer than 64 bytes, not well-formed Unicode, or contains control
  /// characters.
  static const badRoom = ErrorCode('BAD_ROOM');

  /// The room has exceeded its message rate limit.
  static const roomBusy = ErrorCode('ROOM_BUSY');

  /// Only back ends may send to this room.
  static const roomReadOnly = ErrorCode('ROOM_READ_ONLY');

  /// The user is banned from this room and cannot listen or send.
  static const roomBanned = ErrorCode('ROOM_BANNED');

  /// The connection has joined the maximum number of rooms.
  static const tooManyRooms = ErrorCode('TOO_MANY_ROOMS');

  /// No content message with this msgid is visible to the user in this conversation.
  static const messageNotFound = ErrorCode('MESSAGE_NOT_FOUND');

  /// The message was recalled.
  static const messageRecalled = ErrorCode('MESSAGE_RECALLED');

  /// Only the sender of a message may edit or recall it.
  static const notAuthor = ErrorCode('NOT_AUTHOR');

  /// The time window for editing or recalling this message has expired.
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

  /// The user has reached the limit of 1,000 blocked users, or of 100,000 conversations with
  /// custom settings.
  static const tooManySettings = ErrorCode('TOO_MANY_SETTINGS');

  /// The user's privacy settings do not allow the caller to add them to groups.
  static const addRefused = ErrorCode('ADD_REFUSED');

  /// The user has started too many conversations in the last hour.
  static const tooManyNewConversations = ErrorCode('TOO_MANY_NEW_CONVERSATIONS');

  /// The user has created too many groups in the last hour.
  static const tooManyNewGroups = ErrorCode('TOO_MANY_NEW_GROUPS');

  /// The user or the tenant has reached its storage quota.
  static const storageQuotaExceeded = ErrorCode('STORAGE_QUOTA_EXCEEDED');

  /// The conversation has no messages.
  static const conversationEmpty = ErrorCode('CONVERSATION_EMPTY');

  /// The conversation has reached its limit of 64 pending disappearing-message timers.
  static const tooManyTimers = ErrorCode('TOO_MANY_TIMERS');

  /// These messages are in the archive, which is not responding.
  static const archiveUnavailable = ErrorCode('ARCHIVE_UNAVAILABLE');

  /// The search query is empty, or its page cursor is invalid.
  static const badSearch = ErrorCode('BAD_SEARCH');

  /// The link was already used, has expired, or was replaced by a newer one.
  static const invitationInvalid = ErrorCode('INVITATION_INVALID');

  /// The uid belongs to an erased user or a deleted bot, and is never reused.
  static const uidRetired = ErrorCode('UID_RETIRED');

  /// An account with this name already exists.
  static const accountExists = ErrorCode('ACCOUNT_EXISTS');

  /// The password is too short or too easy to guess.
  static const passwordWeak = ErrorCode('PASSWORD_WEAK');

  /// The account requires a second factor.
  static const secondFactorRequired = ErrorCode('SECOND_FACTOR_REQUIRED');

  /// The code or passkey is incorrect or has already been used.
  static const secondFactorRefused = ErrorCode('SECOND_FACTOR_REFUSED');

  /// Too many incorrect codes were entered.
  static const codesPaused = ErrorCode('CODES_PAUSED');

  /// The ticket has expired.
  static const ticketExpired = ErrorCode('TICKET_EXPIRED');

  /// Your identity provider account is not allowed to use this service.
  static const notAdmitted = ErrorCode('NOT_ADMITTED');

  /// The file does not exist, or the user is not allowed to read the message it is attached to.
  static const fileNotFound = ErrorCode('FILE_NOT_FOUND');

  /// An attachment is already in use, or was not uploaded to this conversation by the sender.
  static const fileNotAttachable = ErrorCode('FILE_NOT_ATTACHABLE');

  /// The file is larger than `files.maxBytes`.
  static const fileTooLarge = ErrorCode('FILE_TOO_LARGE');

  /// The cluster does not accept this type of file.
  static const fileTypeRefused = ErrorCode('FILE_TYPE_REFUSED');

  /// The upload would exceed the user's file quota (`files.bytesPerUser`).
  static const fileQuotaExceeded = ErrorCode('FILE_QUOTA_EXCEEDED');

  /// The file has already been uploaded or attached to a message.
  static const fileAlreadyUsed = ErrorCode('FILE_ALREADY_USED');

  /// The upload or download was too slow.
  static const transferTooSlow = ErrorCode('TRANSFER_TOO_SLOW');

  /// File uploads are disabled on this cluster.
  static const fileUploadsOff = ErrorCode('FILE_UPLOADS_OFF');

  /// No file store is configured.
  static const fileStoreMissing = ErrorCode('FILE_STORE_MISSING');

  /// The cluster is a trial restore or has been replaced, so it cannot write to external systems.
  static const notInProduction = ErrorCode('NOT_IN_PRODUCTION');

  /// The file store is not owned by this cluster.
  static const fileStoreNotOwned = ErrorCode('FILE_STORE_NOT_OWNED');

  /// The file store is full or unavailable.
  static const fileStoreFailed = ErrorCode('FILE_STORE_FAILED');

  /// The request refers to a user, group or room outside the caller's tenant.
  static const outsideTenant = ErrorCode('OUTSIDE_TENANT');

  /// The operator has suspended this tenant.
  static const tenantSuspended = ErrorCode('TENANT_SUSPENDED');

  /// The operator has banned this user, so a tenant API key cannot lift the ban or act as the
  /// user.
  static const bannedByOperator = ErrorCode('BANNED_BY_OPERATOR');

  /// No user has this uid or handle.
  static const userUnknown = ErrorCode('USER_UNKNOWN');

  /// The user is deactivated.
  static const userDeactivated = ErrorCode('USER_DEACTIVATED');

  /// The name, handle, status or picture is not allowed.
  static const badProfile = ErrorCode('BAD_PROFILE');

  /// This handle, or one that looks like it, is already taken.
  static const handleTaken = ErrorCode('HANDLE_TAKEN');

  /// People search is disabled.
  static const directorySearchOff = ErrorCode('DIRECTORY_SEARCH_OFF');

  /// A user-supplied URL is not a public HTTPS address.
  static const addressForbidden = ErrorCode('ADDRESS_FORBIDDEN');

  /// An external system was unreachable, timed out, or sent an oversized response.
  static const httpFailed = ErrorCode('HTTP_FAILED');

  /// No running handler instance can serve this request for this user.
  static const noHandler = ErrorCode('NO_HANDLER');

  /// The handler rejected the request.
  static const handlerRefused = ErrorCode('HANDLER_REFUSED');

  /// The handler failed with an unexpected error.
  static const handlerFailed = ErrorCode('HANDLER_FAILED');

  /// The connection to the handler was lost, and the result of the request is unknown.
  static const handlerLost = ErrorCode('HANDLER_LOST');

  /// Handler instances repeatedly disconnected while processing this request, so it will not be
  /// retried.
  static const handlerCrashed = ErrorCode('HANDLER_CRASHED');

  /// The streamed message has ended.
  static const streamEnded = ErrorCode('STREAM_ENDED');

  /// This type of call is not enabled for this user.
  static const callNotAllowed = ErrorCode('CALL_NOT_ALLOWED');

  /// The call has ended or moved to another device.
  static const callOver = ErrorCode('CALL_OVER');

  /// The call is full.
  static const callFull = ErrorCode('CALL_FULL');

  /// A media server has failed.
  static const mediaFailed = ErrorCode('MEDIA_FAILED');

  /// The user already has a phone call in progress.
  static const lineBusy = ErrorCode('LINE_BUSY');

  /// The sender was erased.
  static const userErased = ErrorCode('USER_ERASED');

  /// History cannot be imported into a conversation that is already in use.
  static const conversationInUse = ErrorCode('CONVERSATION_IN_USE');

  /// An imported message was stored with another time, because its own was in the future or before
  /// that of the previous message.
  static const timeAdjusted = ErrorCode('TIME_ADJUSTED');

  /// The MQTT topic or topic filter is not supported.
  static const badTopic = ErrorCode('BAD_TOPIC');

  /// The MQTT session has too many subscriptions, or their filters are too long.
  static const tooManySubscriptions = ErrorCode('TOO_MANY_SUBSCRIPTIONS');

  /// This type of push notification is not enabled on the cluster.
  static const pushDisabled = ErrorCode('PUSH_DISABLED');

  /// The user has no reminder or scheduled message with this id.
  static const scheduledNotFound = ErrorCode('SCHEDULED_NOT_FOUND');

  /// The reminder or scheduled message has already been sent.
  static const alreadySent = ErrorCode('ALREADY_SENT');

  /// The message could not be sent within a day of its scheduled time.
  static const scheduleMissed = ErrorCode('SCHEDULE_MISSED');

  /// The scheduled message was restored from a backup or a recovered set, and may have been sent,
  /// changed or cancelled since.
  static const scheduleRestored = ErrorCode('SCHEDULE_RESTORED');

  /// The message was scheduled on a device that has since been signed out, or with a leaked API
  /// key.
  static const scheduleSignedOut = ErrorCode('SCHEDULE_SIGNED_OUT');

  /// One side of the connection rejected the other's certificate.
  static const unauthenticated = ErrorCode('UNAUTHENTICATED');

  /// The process at this address is not the expected node.
  static const wrongNode = ErrorCode('WRONG_NODE');

  /// The Raft group currently has no leader.
  static const noLeader = ErrorCode('NO_LEADER');

  /// Leadership changed while the request was being replicated.
  static const proposalDropped = ErrorCode('PROPOSAL_DROPPED');

  /// This process was replaced by a newer process with the same id.
  static const replaced = ErrorCode('REPLACED');

  /// A concurrent request changed the user's access.
  static const userChanged = ErrorCode('USER_CHANGED');

  /// This replica is not the leader of its Raft group.
  static const notLeader = ErrorCode('NOT_LEADER');

  /// The request was routed using stale slot ownership.
  static const staleSlot = ErrorCode('STALE_SLOT');

  /// The slot is in the last phase of its move to another set.
  static const slotSealed = ErrorCode('SLOT_SEALED');

  /// The request was routed using a routing table that this router has not received yet.
  static const routerBehind = ErrorCode('ROUTER_BEHIND');

  /// The gateway instance's lease has expired, and its routes were removed.
  static const transferExpired = ErrorCode('TRANSFER_EXPIRED');

  /// The nodes have a routing table that the arbiter group did not issue.
  static const epochConflict = ErrorCode('EPOCH_CONFLICT');

  /// The message starts a new conversation that has not yet been counted against the sender's
  /// quota.
  static const quotaNeeded = ErrorCode('QUOTA_NEEDED');

  /// The data directory or port is already in use by another process.
  static const alreadyRunning = ErrorCode('ALREADY_RUNNING');

  /// The cluster has no node of that name.
  static const nodeUnknown = ErrorCode('NODE_UNKNOWN');

  /// The process stopped because the data disk is full or an I/O operation failed.
  static const diskFailed = ErrorCode('DISK_FAILED');

  /// Stored data is damaged: it fails its checksum, cannot be decoded, or contradicts other data.
  static const dataDamaged = ErrorCode('DATA_DAMAGED');

  /// The database directory was deleted, replaced or unmounted.
  static const dataGone = ErrorCode('DATA_GONE');

  /// A stored row has a version that this release cannot read.
  static const rowVersionUnknown = ErrorCode('ROW_VERSION_UNKNOWN');

  /// Another process or client has locked the data.
  static const dataLocked = ErrorCode('DATA_LOCKED');

  /// The process has reached its limit of open file descriptors.
  static const noDescriptors = ErrorCode('NO_DESCRIPTORS');

  /// The operating system denied access to the data directory.
  static const dataInaccessible = ErrorCode('DATA_INACCESSIBLE');

  /// The installed version of `classic-level` differs from the one that ringset requires.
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

  /// The name is already taken, or the prefix overlaps with that of another tenant.
  static const tenantOverlaps = ErrorCode('TENANT_OVERLAPS');

  /// The cluster has not declared the character that ends the tenant in a name.
  static const tenantSeparatorMissing = ErrorCode('TENANT_SEPARATOR_MISSING');

  /// Existing users, groups or rooms would join a tenant.
  static const tenantHasNames = ErrorCode('TENANT_HAS_NAMES');

  /// The tenant is erased, or is being erased.
  static const tenantErased = ErrorCode('TENANT_ERASED');

  /// The cluster has no slot numbers left for another tenant.
  static const tooManyTenants = ErrorCode('TOO_MANY_TENANTS');

  /// The tenant still has API keys, or was declared in the initial configuration.
  static const tenantInUse = ErrorCode('TENANT_IN_USE');

  /// The routing table for this epoch has been discarded, or does not exist yet.
  static const epochNotKept = ErrorCode('EPOCH_NOT_KEPT');

  /// The cluster has no set of that name.
  static const setUnknown = ErrorCode('SET_UNKNOWN');

  /// That name belongs to an existing or removed set.
  static const setUsed = ErrorCode('SET_USED');

  /// The set still has slots, moves in progress, messages queued for other sets, or data left over
  /// from moved slots.
  static const setNotEmpty = ErrorCode('SET_NOT_EMPTY');

  /// No other set can accept the slots.
  static const lastSet = ErrorCode('LAST_SET');

  /// Users or tenants are pinned to the set.
  static const setPinned = ErrorCode('SET_PINNED');

  /// The set is being removed and accepts no slots or users.
  static const setDraining = ErrorCode('SET_DRAINING');

  /// The set is lost. It accepts no slots or users; its data is read from one replica until the
  /// last slot has moved away.
  static const setLost = ErrorCode('SET_LOST');

  /// Fault injection is disabled on the node: `cluster.faultControl` is off.
  static const faultControlOff = ErrorCode('FAULT_CONTROL_OFF');

  /// The Raft group has no replica with that number.
  static const replicaUnknown = ErrorCode('REPLICA_UNKNOWN');

  /// A new replica's number must be higher than any number previously used in its Raft group.
  static const replicaUsed = ErrorCode('REPLICA_USED');

  /// A comparison has found wrong rows on the replica, so it may not lead.
  static const replicaOutvoted = ErrorCode('REPLICA_OUTVOTED');

  /// The replica is not a voting member of its Raft group.
  static const notVoter = ErrorCode('NOT_VOTER');

  /// The replica has not responded recently.
  static const replicaDown = ErrorCode('REPLICA_DOWN');

  /// The replica may have lost data on its disk. It does not vote or count towards a majority
  /// until it has caught up.
  static const replicaQuarantined = ErrorCode('REPLICA_QUARANTINED');

  /// The replica is too far behind the leader's log.
  static const replicaBehind = ErrorCode('REPLICA_BEHIND');

  /// The replica is the leader of its Raft group.
  static const replicaLeads = ErrorCode('REPLICA_LEADS');

  /// Another membership change or leadership transfer is in progress.
  static const changePending = ErrorCode('CHANGE_PENDING');

  /// The change would leave the Raft group without a reachable majority.
  static const quorumAtRisk = ErrorCode('QUORUM_AT_RISK');

  /// The maintenance lease of this command has expired, because the command was suspended or could
  /// not reach the arbiters.
  static const maintenanceLeaseLost = ErrorCode('MAINTENANCE_LEASE_LOST');

  /// The replica is the only voter in its Raft group.
  static const lastVoter = ErrorCode('LAST_VOTER');

  /// This version of ringset is older than the cluster version.
  static const versionTooOld = ErrorCode('VERSION_TOO_OLD');

  /// The data is from a version of ringset before 3.0.0, or its upgrade to 3.0.0 was not
  /// finalized. It was not changed.
  static const formatTooOld = ErrorCode('FORMAT_TOO_OLD');

  /// The leadership transfer timed out.
  static const handOverFailed = ErrorCode('HAND_OVER_FAILED');

  /// The cluster has no gateway of that name.
  static const transferUnknown = ErrorCode('TRANSFER_UNKNOWN');

  /// No other gateway or logic service in the set is up.
  static const lastTransfer = ErrorCode('LAST_TRANSFER');

  /// This action requires you to have signed in within the last 15 minutes.
  static const signInTooOld = ErrorCode('SIGN_IN_TOO_OLD');

  /// The room would exceed its limit of 1,000 banned users.
  static const tooManyRoomBans = ErrorCode('TOO_MANY_ROOM_BANS');

  /// A cluster secret, credential or certificate authority file is missing or unreadable.
  static const secretMissing = ErrorCode('SECRET_MISSING');

  /// The credential is malformed, has expired, or belongs to another node.
  static const badCredential = ErrorCode('BAD_CREDENTIAL');

  /// It is not yet safe to run this step of the certificate authority or cluster secret rotation.
  static const rotationOutOfOrder = ErrorCode('ROTATION_OUT_OF_ORDER');

  /// There is no built-in account with this name.
  static const accountNotFound = ErrorCode('ACCOUNT_NOT_FOUND');

  /// The API key is missing, unknown or revoked.
  static const apiKeyInvalid = ErrorCode('API_KEY_INVALID');

  /// The API key has expired.
  static const apiKeyExpired = ErrorCode('API_KEY_EXPIRED');

  /// The API key is suspended, because its creator has left or is no longer an administrator.
  static const apiKeySuspended = ErrorCode('API_KEY_SUSPENDED');

  /// The API key lacks the scope required by this method.
  static const scopeMissing = ErrorCode('SCOPE_MISSING');

  /// A tenant API key can issue tokens and links only when tenant isolation is enabled.
  static const tenantNotIsolated = ErrorCode('TENANT_NOT_ISOLATED');

  /// The server API has no such method.
  static const methodUnknown = ErrorCode('METHOD_UNKNOWN');

  /// The Idempotency-Key was already used for a different request.
  static const idempotencyKeyReused = ErrorCode('IDEMPOTENCY_KEY_REUSED');

  /// A call with this Idempotency-Key is still in progress.
  static const idempotencyKeyInUse = ErrorCode('IDEMPOTENCY_KEY_IN_USE');

  /// An earlier call with this Idempotency-Key may have taken effect, but its response is not
  /// stored.
  static const callInterrupted = ErrorCode('CALL_INTERRUPTED');

  /// The wait was interrupted by another call from this device, by the device limit, or by an
  /// operator.
  static const syncInterrupted = ErrorCode('SYNC_INTERRUPTED');

  /// The user has too many persistent MQTT sessions.
  static const tooManyMqttSessions = ErrorCode('TOO_MANY_MQTT_SESSIONS');

  /// The group no longer has the version in `ifVersion`.
  static const groupChanged = ErrorCode('GROUP_CHANGED');

  /// An API key with this name already exists.
  static const apiKeyExists = ErrorCode('API_KEY_EXISTS');

  /// The cluster has reached its limit of 256 API keys.
  static const tooManyApiKeys = ErrorCode('TOO_MANY_API_KEYS');

  /// A cluster-wide setting is unknown, or its value is not allowed.
  static const settingInvalid = ErrorCode('SETTING_INVALID');

  /// That version is not in the settings history.
  static const settingsVersionUnknown = ErrorCode('SETTINGS_VERSION_UNKNOWN');

  /// The change would delete data.
  static const deletionUnconfirmed = ErrorCode('DELETION_UNCONFIRMED');

  /// The settings were changed concurrently by another request.
  static const settingsChanged = ErrorCode('SETTINGS_CHANGED');

  /// Another process is running as this node.
  static const nodeDuplicate = ErrorCode('NODE_DUPLICATE');

  /// The data directory is a copy of a node that is running elsewhere.
  static const nodeCopied = ErrorCode('NODE_COPIED');

  /// The backup was interrupted by a leader change, a restart or a timeout.
  static const backupInterrupted = ErrorCode('BACKUP_INTERRUPTED');

  /// The event journal is disabled.
  static const journalOff = ErrorCode('JOURNAL_OFF');

  /// No sink with this name is configured.
  static const sinkUnknown = ErrorCode('SINK_UNKNOWN');

  /// The sink's receiver is unreachable or rejected the events.
  static const sinkFailed = ErrorCode('SINK_FAILED');

  /// The archive schema contains messages from another cluster.
  static const archiveForeign = ErrorCode('ARCHIVE_FOREIGN');

  /// The archive is missing messages that the cluster wrote to it.
  static const archiveBehind = ErrorCode('ARCHIVE_BEHIND');

  /// The archive is owned by the cluster that this one was restored from, or by a restored copy of
  /// this cluster.
  static const archiveNotOwned = ErrorCode('ARCHIVE_NOT_OWNED');

  /// A database setting or a missing privilege prevents messages from being stored durably.
  static const archiveUnsuitable = ErrorCode('ARCHIVE_UNSUITABLE');

  /// The archive has lost messages that are no longer on the routers.
  static const archiveIncomplete = ErrorCode('ARCHIVE_INCOMPLETE');

  /// No archive is configured.
  static const archiveNotConfigured = ErrorCode('ARCHIVE_NOT_CONFIGURED');

  /// The node has no supervisor to restart it.
  static const notSupervised = ErrorCode('NOT_SUPERVISED');

  /// The arbiters have a leader or can elect one, so recovery is not needed.
  static const arbitersAlive = ErrorCode('ARBITERS_ALIVE');
}
