import '../clock.dart';
import '../exception.dart';
import '../generated/error_code.dart';
import '../generated/types.dart';
import '../platform/platform.dart';
import '../replica/replica.dart';
import 'transport.dart';

/// For applications whose own back end issues the connect tokens.
final class TokenSource {
  /// The client calls [fetch] when it has no token of [uid], and after one was refused.
  const TokenSource(this.uid, this.fetch);

  /// The user.
  final String uid;

  /// Returns a new token. If it throws, the client is offline, and calls it again.
  final Future<String> Function() fetch;
}

/// Whether the server has refused a token or a renewal secret.
bool isRefusedSecret(RingsetException error) => const [
  ErrorCode.badToken,
  ErrorCode.tokenExpired,
  ErrorCode.tokenRevoked,
  ErrorCode.signedOut,
].contains(error.code);

/// Whether somebody has ended the access of this device. No other error deletes stored data.
bool isRevocation(RingsetException error) =>
    !identical(error, notSignedIn) &&
    const [ErrorCode.tokenRevoked, ErrorCode.banned, ErrorCode.signedOut].contains(error.code);

/// The error of a call without a sign-in.
const notSignedIn = RingsetException(ErrorCode.signedOut, 'the user is not signed in');

/// A token is replaced this long before it expires, so that it outlasts a waiting call.
const _renewEarlyMs = 60000;

/// Signs in, and keeps a valid connect token.
final class Account {
  /// Continues the sign-in that the replica has.
  Account(this._server, this._transport, this._replica, this._tokens);

  final Server _server;
  final Transport _transport;
  final Replica _replica;
  final TokenSource? _tokens;
  String? _ownToken;
  Future<String>? _renewing;

  /// Whether a token can be obtained without the user.
  bool get isSignedIn =>
      _replica.device.uid.isNotEmpty && (_tokens != null || _replica.device.hasValidSignIn);

  /// The address of a route of the entry point. Throws NO_ENTRY_POINT.
  Uri entryUri(String path) {
    if (_server.entry case final entry?) return Uri.parse('$entry/v1/$path');
    throw const RingsetException(ErrorCode.noEntryPoint, 'the `Server` has no `entry`');
  }

  /// A valid token, which is not [refused].
  Future<String> token({String? refused}) {
    if (!isSignedIn) return Future.error(notSignedIn);
    final signIn = _replica.device.signIn;
    final isFresh = signIn != null && wallMs() < signIn.renewAtMs;
    final known = _tokens != null ? _ownToken : (isFresh ? signIn.token : null);
    if (known != null && known != refused) return Future.value(known);
    return renew();
  }

  /// Gets a new token, also with a sign-in that has expired. Concurrent calls share one request.
  Future<String> renew() => _renewing ??= _renew().whenComplete(() => _renewing = null);

  /// Signs in with a password or a credential. Returns the uid and the secrets.
  Future<(String, SignIn)> logIn(Json proof) => _exchange('login', {
    'deviceName': platformName,
    if (proof['password'] != null) 'deviceKey': _replica.device.key,
    ...proof,
  });

  /// Exchanges a renewal secret for a token and the next secret.
  Future<(String, SignIn)> redeem(String renewal, [Cancellation? cancellation]) =>
      _exchange('token', {'renewal': renewal, 'rotates': true}, cancellation);

  /// Completes a sign-in with the code of a second factor.
  Future<(String, SignIn)> prove(String ticket, String code) async {
    await _post('second-factor/prove', {'ticket': ticket, 'code': code});
    final answer = await _post('second-factor/finish', {'ticket': ticket, 'attempt': randomName()});
    return redeem(readAnswer(answer, (json) => json['renewal'] as String));
  }

  /// Ends a sign-in at the server.
  Future<void> logOut(SignIn signIn) => _post('logout', {'renewal': signIn.renewal});

  /// Only limits are retried: a user who signs in must learn at once that the device is offline.
  Future<Object?> _post(String path, Json body, [Cancellation? cancellation]) => _transport.retried(
    () => _transport.json(
      'POST',
      entryUri(path),
      body: body,
      timeout: const Duration(seconds: 25),
      cancellation: cancellation,
    ),
    only: isLimit,
  );

  Future<(String, SignIn)> _exchange(String path, Json body, [Cancellation? cancellation]) async =>
      readAnswer(await _post(path, body, cancellation), (json) {
        final lifeMs = (json['expiresInMs'] as num).floor();
        final usedMs = lifeMs > 2 * _renewEarlyMs ? lifeMs - _renewEarlyMs : lifeMs ~/ 2;
        final signIn = (
          token: json['token'] as String,
          renewal: json['renewal'] as String,
          renewAtMs: wallMs() + usedMs,
        );
        return (json['uid'] as String, signIn);
      });

  Future<String> _renew() async {
    if (_tokens case final tokens?) return _ownToken = await _fetch(tokens);
    // Another isolate may have replaced the secret, and the use of an old one counts as theft.
    final before = await _replica.change(() => _replica.device.signIn) ?? (throw notSignedIn);
    final network = _transport.network;
    final SignIn signIn;
    try {
      signIn = (await redeem(before.renewal, network)).$2;
    } on RingsetException {
      if (network.isCancelled) return _renew();
      // The refusal of an earlier sign-in must not end the present one.
      if (_replica.device.signIn != before) throw cancelled;
      rethrow;
    }
    // The server ends a sign-in that goes back by two secrets, so each is stored before its use.
    await _replica.change(() {
      // The user may have signed out meanwhile.
      if (_replica.device.signIn != before) throw cancelled;
      _replica.device
        ..signIn = signIn
        ..isExpired = false;
    });
    return signIn.token;
  }

  Future<String> _fetch(TokenSource tokens) async {
    try {
      final token = await tokens.fetch().timeout(const Duration(seconds: 30));
      if (RegExp(r'^[!-~]+$').hasMatch(token)) return token;
      throw const FormatException('the value is not a token');
    } catch (error) {
      final text = 'the application did not provide a token: $error';
      throw RingsetException(ErrorCode.unreachable, text, mayRetry: true, cause: error);
    }
  }
}
