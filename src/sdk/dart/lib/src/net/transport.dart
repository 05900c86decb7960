import 'dart:async';
import 'dart:convert';
import 'dart:io';
import 'dart:math';

import '../clock.dart';
import '../exception.dart';
import '../generated/error_code.dart';
import '../generated/types.dart';
import '../value.dart';
import 'http.dart';

/// The addresses of a cluster.
final class Server with Value {
  /// A deployment, or a Helm release, by its public address, such as `https://chat.example.com`.
  Server(String url) : this.at(entry: url, api: '${_withoutSlash(url)}/api');

  /// The cluster of `npm start`. The emulator of Android reaches its [host] as `10.0.2.2`.
  Server.local({String host = '127.0.0.1'})
    : this.at(entry: 'http://$host:7080', api: 'http://$host:7090');

  /// The server API and the entry point at any addresses. Without [entry], the client has no
  /// sign-in, files, push or search for people.
  Server.at({required String api, String? entry})
    : api = _withoutSlash(api),
      entry = entry == null ? null : _withoutSlash(entry);

  /// The address of the server API, without a final slash.
  final String api;

  /// The address of the entry point, without a final slash.
  final String? entry;

  static String _withoutSlash(String url) {
    final uri = Uri.tryParse(url);
    if (uri == null || !isHttp(uri)) {
      throw invalidArgument('a server URL must start with https:// or http://, not: $url');
    }
    return '$uri'.replaceFirst(RegExp(r'/+$'), '');
  }

  @override
  Map<String, Object?> get properties => {'api': api, 'entry': entry};
}

/// Whether a request can be sent to this address.
bool isHttp(Uri uri) => uri.host.isNotEmpty && (uri.isScheme('http') || uri.isScheme('https'));

/// Ends the requests and the pauses that have got it.
final class Cancellation {
  final _listeners = <void Function()>{};

  /// Whether [cancel] was called.
  bool isCancelled = false;

  /// Calls the listeners once.
  void cancel() {
    isCancelled = true;
    for (final listener in _listeners.toList()) {
      listener();
    }
    _listeners.clear();
  }

  /// Returns a function that removes the listener.
  void Function() onCancel(void Function() listener) {
    if (isCancelled) {
      listener();
    } else {
      _listeners.add(listener);
    }
    return () => _listeners.remove(listener);
  }

  /// Completes after the time, or at the cancellation.
  Future<void> pause(Duration time) async {
    final done = Completer<void>();
    void end() => done.isCompleted ? null : done.complete();
    final timer = Timer(time, end);
    final remove = onCancel(end);
    await done.future;
    timer.cancel();
    remove();
  }
}

final _random = Random.secure();

/// 2^52. In JavaScript, a shift has only 32 bits.
const idLimit = 0x10000000000000;

/// A random number from 1 to 2^52 − 1.
int randomId() => max(1, _random.nextInt(1 << 26) * (1 << 26) + _random.nextInt(1 << 26));

/// A random text of 22 letters, digits, `-` and `_`.
String randomName() =>
    base64Url.encode([for (var i = 0; i < 16; i++) _random.nextInt(256)]).substring(0, 22);

/// The pause after this number of failures in a row. It is random, so that devices spread.
Duration backoff(int failures, RingsetException error) {
  final limitMs = min(100 << min(failures, 10), 15000);
  final time = Duration(milliseconds: limitMs ~/ 2 + _random.nextInt(limitMs ~/ 2));
  // The server names a second by default, which would delay the recovery from a short fault.
  final asked = (isLimit(error) ? error.retryAfter : null) ?? Duration.zero;
  return time + (asked < _askedPauseMax ? asked : _askedPauseMax);
}

/// One wrong answer must not keep a device offline.
const _askedPauseMax = Duration(minutes: 1);

/// Whether a server or its proxy has refused a request because of its load.
bool isLimit(RingsetException error) =>
    error.code == ErrorCode.rateLimited || error.code == ErrorCode.overloaded;

/// A call of the application is retried for this time.
const _retryTime = Duration(seconds: 8);

/// The limit of an answer of JSON, after its decompression.
const _answerBytesMax = 64 << 20;

/// The error of a request that the client has ended.
const cancelled = RingsetException(ErrorCode.cancelled, 'the call was cancelled', mayBeDone: true);

/// Sends HTTP requests. Each failure is a [RingsetException].
final class Transport {
  /// Uses the client, and closes it at the end.
  Transport(this._http);

  final Http _http;

  /// How far the clock of the device was ahead of the server's at the last answer.
  int? clockLeadMs;

  /// Ends the client's own requests at the next [reconnect]. Their owners repeat them at once.
  Cancellation network = Cancellation();

  /// Ends all requests and pauses.
  final closing = Cancellation();

  /// Sends JSON, and returns the JSON of the answer.
  Future<Object?> json(
    String method,
    Uri uri, {
    Json? body,
    Map<String, String> headers = const {},
    Duration timeout = const Duration(seconds: 15),
    Cancellation? cancellation,
  }) {
    final bytes = body == null ? null : utf8.encode(jsonEncode(body));
    return exchange(
      method,
      uri,
      headers: {...headers, if (body != null) 'content-type': 'application/json'},
      body: bytes == null ? null : (Stream.value(bytes), bytes.length),
      timeout: timeout,
      cancellation: cancellation,
      read: (status, _, content) async => status == 204 ? content.drain() : _decode(content),
    );
  }

  /// Sends bytes, and passes a successful answer to [read]. The [timeout] limits each wait for the
  /// next bytes, so a slow network does not fail.
  Future<T> exchange<T>(
    String method,
    Uri uri, {
    required Future<T> Function(int status, int sizeBytes, Stream<List<int>> content) read,
    Map<String, String> headers = const {},
    (Stream<List<int>>, int)? body,
    Duration timeout = const Duration(seconds: 30),
    Cancellation? cancellation,
  }) async {
    final attempt = _Attempt(timeout);
    final removers = [
      for (final one in [closing, ?cancellation]) one.onCancel(() => attempt.fail(cancelled)),
    ];
    try {
      final call = (method: method, uri: uri, headers: headers, body: body);
      final response = await attempt.race(attempt.send(_http, call));
      final content = attempt.watch(response.content);
      if (response.status ~/ 100 != 2) throw await attempt.race(_refusal(response, content));
      // A cache may have kept the answer to another method, with its date.
      if (response.dateMs case final dateMs? when method == 'POST') clockLeadMs = wallMs() - dateMs;
      return await attempt.race(read(response.status, response.sizeBytes, content));
    } on RingsetException {
      rethrow;
    } on Exception catch (error) {
      // A reset right after the TCP handshake is a bare OSError.
      if (error is! IOException && error is! OSError && error is! FormatException) rethrow;
      throw RingsetException(
        ErrorCode.unreachable,
        'no valid response from ${uri.origin}: $error',
        mayRetry: true,
        mayBeDone: attempt.isSent,
        cause: error,
      );
    } finally {
      attempt.end();
      for (final remove in removers) {
        remove();
      }
    }
  }

  /// Retries after temporary errors. Unless the call [isIdempotent], only while it has certainly
  /// had no effect. [only] selects among these errors.
  Future<T> retried<T>(
    Future<T> Function() attempt, {
    bool isIdempotent = true,
    Duration time = _retryTime,
    bool Function(RingsetException)? only,
  }) async {
    final clock = Stopwatch()..start();
    var mayBeDone = false;
    for (var failures = 1; ; failures++) {
      try {
        return await attempt();
      } on RingsetException catch (error) {
        mayBeDone |= error.mayBeDone;
        final pause = backoff(failures, error);
        final mayRetry = error.mayRetry && (only?.call(error) ?? true);
        if (!mayRetry || (mayBeDone && !isIdempotent) || clock.elapsed + pause > time) {
          throw mayBeDone ? possiblyDone(error) : error;
        }
        await closing.pause(pause);
      }
    }
  }

  /// Abandons the pooled connections. After a change of the network they are dead, and only a
  /// timeout would show that.
  void reconnect() {
    final former = network;
    network = Cancellation();
    _http.closeConnections();
    former.cancel();
  }

  /// Ends all connections.
  void close() {
    closing.cancel();
    _http.closeConnections(force: true);
  }
}

/// The timeout and the connection of one request.
final class _Attempt {
  _Attempt(this._timeout) {
    _failure.future.ignore();
    _touch();
  }

  final Duration _timeout;
  final _failure = Completer<Never>();
  Timer? _timer;
  final _ended = Cancellation();
  StreamSubscription<void>? _reading;

  bool isSent = false;

  Future<T> race<T>(Future<T> step) => Future.any([step, _failure.future]);

  Future<HttpAnswer> send(Http http, HttpCall call) async {
    if (_failure.isCompleted) throw cancelled;
    final (:method, :uri, :headers, :body) = call;
    final watched = body == null ? null : (body.$1.map(_passed), body.$2);
    return http.send(
      (method: method, uri: uri, headers: headers, body: watched),
      _ended,
      () => isSent = true,
    );
  }

  /// The content of the answer. [end] closes the connection if it was not read to its end.
  Stream<List<int>> watch(Stream<List<int>> response) {
    final content = StreamController<List<int>>(sync: true);
    final reading = response
        .map(_passed)
        .listen(content.add, onError: content.addError, onDone: content.close);
    content
      ..onPause = reading.pause
      ..onResume = reading.resume;
    _reading = reading;
    return content.stream;
  }

  void fail(RingsetException error) {
    if (!_failure.isCompleted) _failure.completeError(error);
  }

  void end() {
    fail(cancelled);
    _timer?.cancel();
    _ended.cancel();
    _reading?.cancel().ignore();
  }

  List<int> _passed(List<int> bytes) {
    _touch();
    return bytes;
  }

  void _touch() {
    _timer?.cancel();
    if (_failure.isCompleted) return;
    _timer = Timer(_timeout, () {
      const text = 'the server did not respond in time';
      fail(RingsetException(ErrorCode.timeout, text, mayRetry: true, mayBeDone: isSent));
    });
  }
}

Future<Object?> _decode(Stream<List<int>> content) {
  var sizeBytes = 0;
  List<int> counted(List<int> bytes) => (sizeBytes += bytes.length) <= _answerBytesMax
      ? bytes
      : throw const FormatException('the response is too large');
  return content.map(counted).transform(utf8.decoder.fuse(json.decoder)).single;
}

/// Reads a problem of the server API, an error of the entry point, or the page of a proxy.
Future<RingsetException> _refusal(HttpAnswer response, Stream<List<int>> content) async {
  final status = response.status;
  final answer = await _decode(content).onError<FormatException>((_, _) => null);
  final seconds = int.tryParse(response.retryAfter ?? '');
  Duration? wait(num? milliseconds) => milliseconds == null
      ? null
      : Duration(milliseconds: milliseconds.clamp(0, Duration.millisecondsPerDay).ceil());
  final retryAfter = wait(seconds == null ? null : seconds * 1000.0);
  if (answer is! Json || answer['code'] is! String) {
    return RingsetException(
      switch (status) {
        413 => ErrorCode.requestTooLarge,
        429 => ErrorCode.rateLimited,
        503 => ErrorCode.overloaded,
        _ => ErrorCode.unreachable,
      },
      'the response has status $status, and is not from ringset',
      mayRetry: status != 413,
      mayBeDone: status >= 500,
      retryAfter: retryAfter,
    );
  }
  T? field<T>(String name) => answer[name] is T ? answer[name] as T : null;
  return RingsetException(
    ErrorCode(field<String>('code')!),
    field<String>('detail') ?? field<String>('message') ?? '',
    remedy: field('remedy'),
    reason: field('reason'),
    ticket: field('ticket'),
    mayRetry: field<bool>('retry') ?? (status == 429 || status >= 502),
    mayBeDone: answer.containsKey('outcome') ? answer['outcome'] == 'unknown' : status >= 500,
    retryAfter: wait(field('retryAfterMs')) ?? retryAfter,
  );
}

/// Converts an answer. Throws UNREACHABLE if it has another shape, as that of a captive portal has.
T readAnswer<T>(Object? answer, T Function(Json) read) {
  try {
    return read(answer as Json);
  } catch (error) {
    if (error is! TypeError && error is! FormatException) rethrow;
    throw RingsetException(
      ErrorCode.unreachable,
      'the response is not from ringset 2.2 or later: $error',
      mayRetry: true,
      mayBeDone: true,
      cause: error,
    );
  }
}
