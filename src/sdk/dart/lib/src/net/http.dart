import 'transport.dart';

/// A request. `body` has its content and its size in bytes.
typedef HttpCall = ({
  String method,
  Uri uri,
  Map<String, String> headers,
  (Stream<List<int>>, int)? body,
});

/// A response. `sizeBytes` is -1 if it is unknown, and `dateMs` is the time of the server.
typedef HttpAnswer = ({
  int status,
  int sizeBytes,
  String? retryAfter,
  int? dateMs,
  Stream<List<int>> content,
});

/// The HTTP client of a platform. It follows no redirects, which could take a secret elsewhere.
abstract interface class Http {
  /// Sends a request, which [end] aborts. It calls [onSent] before any byte may reach the server.
  /// A failure of the network is an `IOException` or an `OSError`.
  Future<HttpAnswer> send(HttpCall call, Cancellation end, void Function() onSent);

  /// Closes the idle connections, and the others when their requests end.
  void closeConnections({bool force = false});
}
