import 'generated/error_code.dart';

/// The only exception of this package. Compare [code], never a text.
final class RingsetException implements Exception {
  /// Creates an exception. Applications need this only in their tests.
  const RingsetException(
    this.code,
    this.message, {
    this.remedy,
    this.reason,
    this.mayRetry = false,
    this.mayBeDone = false,
    this.retryAfter,
    this.ticket,
    this.cause,
  });

  /// The stable name of the error.
  final ErrorCode code;

  /// What went wrong, in English.
  final String message;

  /// What the user or an operator can do, if the server has said so.
  final String? remedy;

  /// With [ErrorCode.handlerRefused]: the code that the handler has given.
  final String? reason;

  /// Whether the same call may succeed later.
  final bool mayRetry;

  /// Whether the call may have taken effect although it has failed.
  final bool mayBeDone;

  /// How long the server asks the client to wait before a retry.
  final Duration? retryAfter;

  /// With [ErrorCode.secondFactorRequired]: the ticket for `RingsetClient.signInWithCode`.
  final String? ticket;

  /// The error of the network or the store that has caused this one.
  final Object? cause;

  @override
  String toString() => 'RingsetException ${code.name}: $message';
}

/// The error of a call of which an earlier attempt may have taken effect.
RingsetException possiblyDone(RingsetException error) => RingsetException(
  error.code,
  error.message,
  remedy: error.remedy,
  reason: error.reason,
  mayRetry: error.mayRetry,
  mayBeDone: true,
  retryAfter: error.retryAfter,
  cause: error.cause,
);

/// The error for a wrong argument of the application.
RingsetException invalidArgument(String text) => RingsetException(ErrorCode.invalidArgument, text);

/// Any error as one with a code. One without a code is a bug of this package.
RingsetException coded(Object error) => error is RingsetException
    ? error
    : RingsetException(ErrorCode.internal, '$error', mayRetry: true, cause: error);
