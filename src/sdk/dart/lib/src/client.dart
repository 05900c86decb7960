import 'dart:async';
import 'dart:io';

import 'chat.dart';
import 'conversation_id.dart';
import 'events.dart';
import 'exception.dart';
import 'generated/api.dart';
import 'generated/types.dart';
import 'live.dart';
import 'net/account.dart';
import 'net/transport.dart';
import 'open_client.dart';
import 'people.dart';
import 'platform/platform.dart';
import 'push.dart';
import 'replica/outgoing.dart';
import 'replica/repair.dart';
import 'replica/replica.dart';
import 'status.dart';
import 'store/store.dart';

/// One device of one user. It shows what its store has, and keeps that equal to the server.
///
/// Each method throws only [RingsetException].
abstract interface class RingsetClient {
  /// Reads the [store], and connects in the background if it has a sign-in. It needs no network.
  ///
  /// * [tokens] replaces [signIn] if your own back end issues the tokens.
  /// * [deviceClass] is `mobile`, `desktop`, `web` or `bot`. The default follows the platform. By
  ///   default, a user has one phone and one desktop online at a time.
  /// * [movedFrom] has the former addresses of [server]. A store belongs to one server, and no
  ///   other one gets its sign-in or its outbox.
  /// * [httpClient] creates clients for a proxy or a private certificate authority. They are closed
  ///   after use. Browsers ignore it.
  /// * [lockTimeout] limits each wait for a store that a client in another isolate is using.
  ///
  /// It repairs a damaged store: see [storeDamage]. Throws STORE_OF_OTHER_SERVER, DATA_LOCKED,
  /// STORE_FAILED, FORMAT_TOO_NEW, and STORE_DAMAGED for a file that is not a database. The store
  /// is then closed.
  static Future<RingsetClient> open({
    required Server server,
    required Store store,
    TokenSource? tokens,
    String? deviceClass,
    StoreLimits limits = const StoreLimits(),
    List<Server> movedFrom = const [],
    HttpClient Function()? httpClient,
    Duration lockTimeout = const Duration(seconds: 30),
  }) async {
    final kind = deviceClass ?? platformClass;
    try {
      if (!const ['mobile', 'desktop', 'web', 'bot'].contains(kind)) {
        throw invalidArgument('deviceClass must be mobile, desktop, web or bot, not $kind');
      }
      final replica = await Replica.open(store, limits, lockTimeout: lockTimeout);
      await replica.change(() async {
        replica.bind(server, movedFrom);
        if (tokens != null) await replica.claim(checkName(tokens.uid));
      });
      return OpenClient(server, Transport(PlatformHttp(httpClient)), replica, tokens, kind);
    } catch (_) {
      await CodedStore(store).close().onError<RingsetException>((_, _) {});
      rethrow;
    }
  }

  /// The user whose data the store has, even after the sign-in has expired. Otherwise it is empty.
  String get uid;

  /// Whether the client can connect without [signIn].
  bool get isSignedIn;

  /// Whether the client is online, and why not.
  Live<Status> get status;

  /// The pinned conversations, then the others by their newest messages; at most 1,000.
  /// [Api.listConversations] has the older ones.
  Live<List<Conversation>> get conversations;

  /// The messages of all conversations that are not sent yet, or were refused.
  Live<List<Outgoing>> get outbox;

  /// What the store has lost, after the client has found it damaged and has repaired it.
  Live<StoreDamage?> get storeDamage;

  /// The copies of messages that the server has lost in a restore or a recovery, by conversation.
  ///
  /// They are read-only: their msgids may name other messages now, and their files are gone.
  /// Timers, leaving a group and a revoked sign-in delete them.
  Live<List<Message>> get lostMessages;

  /// Deletes [lostMessages] from the device.
  Future<void> discardLostMessages();

  /// What happens from now on.
  Stream<ClientEvent> get events;

  /// Profiles and presence.
  People get people;

  /// Push notifications.
  Push get push;

  /// Groups, the search, followed threads, and the other methods of the server API.
  Api get api;

  /// Signs in with a [password], with a JWT or another [credential], or as a demo [user].
  /// [deviceName] appears in the user's list of devices.
  ///
  /// If the store has the data of another user, that is deleted. Throws SIGN_IN_REFUSED,
  /// RATE_LIMITED and UNREACHABLE. After SECOND_FACTOR_REQUIRED, call [signInWithCode].
  Future<void> signIn({String? user, String? password, String? credential, String? deviceName});

  /// Completes a sign-in with the [code] of an authenticator app, or a recovery code. [ticket] is
  /// [RingsetException.ticket] of SECOND_FACTOR_REQUIRED. Throws SECOND_FACTOR_REFUSED.
  Future<void> signInWithCode(String ticket, String code);

  /// Signs in with a renewal secret, such as that of OpenID Connect.
  Future<void> signInWithRenewal(String renewal);

  /// Deletes all data of the user from the store, also unsent messages, and closes the chats.
  ///
  /// Returns false if the server was not reached. The sign-in then stays in the user's list of
  /// devices, with its push subscription, until it expires or another device ends it.
  Future<bool> signOut();

  /// Opens a conversation, or the [thread] with this root. Close it when its screen ends.
  ///
  /// It begins at the newest messages, or [around] a msgid, such as `conversation.readTo + 1`.
  /// Without a network, it shows what the store has.
  ///
  /// Throws SIGNED_OUT before the first sign-in, BAD_UID and BAD_SESSION.
  Chat chat(ConversationId id, {int? thread, int? around});

  /// Sends a refused message again.
  Future<void> retry(Outgoing outgoing);

  /// Removes a message from the outbox. Returns false if it is being sent, or was sent. If the
  /// answer to an earlier attempt was lost, it appears in the conversation nevertheless.
  Future<bool> discard(Outgoing outgoing);

  /// Calls the handler [name] of the operator with JSON [data], and returns its result.
  ///
  /// Without a [key], it runs at most once. With one, it is retried until the [timeout], and the
  /// same key gets the same result. A refusal is HANDLER_REFUSED with [RingsetException.reason].
  Future<Object?> request(
    String name, {
    Object? data,
    String? key,
    Duration timeout = const Duration(seconds: 10),
  });

  /// Ends the use of the network, for an application in the background. The user is offline about
  /// 20 s later, and gets push notifications. Another isolate can then open the store.
  void pause();

  /// Connects at once: after [pause], after a change of the network, or in the state `stopped`.
  ///
  /// After DEVICE_REPLACED it needs [takeOver], which stops the other device.
  void resume({bool takeOver = false});

  /// Completes when the device has all messages, and the server has accepted or refused the whole
  /// outbox. Background work calls this between [open] and [close].
  ///
  /// Throws TIMEOUT, CANCELLED if the client is paused, and the error that has stopped the client
  /// or has signed it out.
  Future<void> synchronize({Duration timeout = const Duration(seconds: 25)});

  /// Ends all streams, and closes the store. The outbox continues with the next client.
  Future<void> close();
}
