/// An offline-first client for ringset. Begin with [RingsetClient.open].
library;

import 'src/client.dart';

export 'src/chat.dart' show Chat, ChatSnapshot;
export 'src/client.dart' show RingsetClient;
export 'src/conversation_id.dart' show ConversationId;
export 'src/events.dart';
export 'src/exception.dart' show RingsetException;
export 'src/files.dart' show Files, Progress, Upload;
export 'src/generated/api.dart' show Api, ApiCall;
export 'src/generated/error_code.dart';
export 'src/generated/types.dart' hide Event, SyncResponse;
export 'src/live.dart' show Live, LiveValue;
export 'src/net/account.dart' show TokenSource;
export 'src/net/transport.dart' show Server;
export 'src/people.dart' show People;
export 'src/platform/platform.dart' show FfiSqlite;
export 'src/push.dart' show Push, PushService;
export 'src/replica/outgoing.dart' show Outgoing;
export 'src/replica/repair.dart' show StoreDamage;
export 'src/replica/replica.dart' show StoreLimits;
export 'src/search.dart' show Search;
export 'src/status.dart';
export 'src/store/memory_store.dart';
export 'src/store/sqlite_store.dart';
export 'src/store/store.dart' show DurableStore, Store, StoreEntry;
