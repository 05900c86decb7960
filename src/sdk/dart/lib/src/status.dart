import 'exception.dart';

/// What the client is doing. The stored data is readable in each state.
enum ClientState {
  /// The user must sign in. [Status.error] tells why an earlier sign-in has ended.
  signedOut,

  /// The client is connecting, or is receiving what it has missed.
  connecting,

  /// The client has all messages, and waits for further ones.
  online,

  /// The server is not reachable. The client keeps trying.
  offline,

  /// The application has called `pause`.
  paused,

  /// A retry cannot help, for example because another device has replaced this one. `resume`
  /// tries again.
  stopped,
}

/// The state of a client, and the error that has led to it.
typedef Status = ({ClientState state, RingsetException? error});
