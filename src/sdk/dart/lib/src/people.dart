import 'dart:async';
import 'dart:convert';
import 'dart:typed_data';

import 'clock.dart';
import 'conversation_id.dart';
import 'exception.dart';
import 'generated/types.dart';
import 'live.dart';
import 'net/calls.dart';
import 'replica/replica.dart';

const _usersPerRequest = 100;

/// The users whose presence and profiles a device can follow.
const watchedMax = 200;
const _groupsMax = 50;

/// Profiles and presence.
abstract interface class People {
  /// The stored profiles by uid: the user's own, and those of the people in the list and in open
  /// chats. The client reads missing ones by itself.
  Live<Map<String, Profile>> get profiles;

  /// The watched users who are online. Only a user who has written to this one is shown, unless the
  /// operator has set `directory.presence: team`. It is empty while the client is not online.
  Live<Set<String>> get online;

  /// Follows the presence and the profiles of up to 200 users, such as the visible rows of a list,
  /// instead of the earlier ones. The other user of an open chat is always watched.
  ///
  /// The members of up to 50 [groups] are shown even if they have not written to this user,
  /// if the group has at most ten and its namespace allows `presence`.
  void watch(Iterable<String> uids, {Iterable<String> groups = const []});

  /// The name in the profile, or the uid if the device has no profile of that user.
  String nameOf(String uid);

  /// Up to 20 people. Each word must begin a word of the name or of the handle.
  Future<List<Profile>> search(String text);

  /// The picture of a user as PNG, JPEG or WebP. Keep it while [Profile.pictureId] is the same.
  Future<Uint8List?> picture(String uid);

  /// Changes the given fields of the user's own profile. An empty [picture] removes it.
  Future<Profile> updateProfile({String? name, String? handle, String? status, Uint8List? picture});
}

/// The side of [People] that the client drives.
final class KnownPeople implements People {
  /// [_onWatch] is called after each change of [watched].
  KnownPeople(this._calls, this._replica, this._onWatch);

  final Calls _calls;
  final Replica _replica;
  final void Function() _onWatch;
  final _wanted = <String>{};
  bool _isReading = false;

  /// The users that the application has named.
  List<String> watched = const [];

  /// The groups that the application has named.
  List<String> watchedGroups = const [];

  @override
  final LiveValue<Map<String, Profile>> profiles = LiveValue(const {});

  @override
  final LiveValue<Set<String>> online = LiveValue(const {});

  @override
  void watch(Iterable<String> uids, {Iterable<String> groups = const []}) {
    final names = groups.map(checkName).toSet();
    if (names.length > _groupsMax) throw invalidArgument('at most $_groupsMax groups can be named');
    final checked = uids.map(checkName).toSet();
    if (checked.length > watchedMax)
      throw invalidArgument('at most $watchedMax users can be watched');
    watched = checked.toList();
    watchedGroups = names.toList()..sort();
    _onWatch();
  }

  @override
  String nameOf(String uid) => profiles.value[uid]?.name ?? uid;

  @override
  Future<List<Profile>> search(String text) async =>
      _calls.entry('POST', 'find-profiles', _profilesIn, {'text': text});

  @override
  Future<Uint8List?> picture(String uid) async => _calls.entry(
    'POST',
    'get-profile-picture',
    (json) => json['data'] == null ? null : base64Decode(json['data'] as String),
    {'uid': uid},
  );

  @override
  Future<Profile> updateProfile({
    String? name,
    String? handle,
    String? status,
    Uint8List? picture,
  }) async {
    Profile read(Json json) => Profile.fromJson(json['profile'] as Json);
    final profile = await _calls.entry('POST', 'update-profile', read, {
      'name': ?name,
      'handle': ?handle,
      'status': ?status,
      if (picture != null) 'picture': base64Encode(picture),
    });
    await _store(profile.uid, {profile.uid: profile});
    return profile;
  }

  /// Shows the stored profiles, if they have changed.
  void publish() {
    if (!_replica.profiles.isChanged) return;
    _replica.profiles.isChanged = false;
    profiles.value = Map.unmodifiable({
      for (final MapEntry(:key, :value) in _replica.profiles.rows.entries) key: ?value.profile,
    });
  }

  /// Reads those profiles in the background that are missing, or older than [maxAge].
  void need(Iterable<String> uids, Duration maxAge) {
    if (_calls.server.entry == null) return;
    final oldestMs = wallMs() - maxAge.inMilliseconds;
    _wanted.addAll(
      uids.where((uid) => uid.isNotEmpty && (_replica.profiles[uid]?.readAtMs ?? 0) < oldestMs),
    );
    if (!_isReading && _wanted.isNotEmpty) unawaited(_read());
  }

  Future<void> _read() async {
    _isReading = true;
    final own = _replica.device.uid;
    try {
      while (_wanted.isNotEmpty) {
        final uids = _wanted.take(_usersPerRequest).toList();
        final (found, unavailable) = await _calls.entry(
          'POST',
          'get-profiles',
          (json) => (_profilesIn(json), json['unavailable'] as List<Object?>),
          {'uids': uids},
        );
        await _store(own, {
          for (final uid in uids)
            if (!unavailable.contains(uid)) uid: found.where((one) => one.uid == uid).firstOrNull,
        });
        _wanted.removeAll(uids);
      }
    } on RingsetException {
      // The next change of the list or of a chat asks for them again.
      _wanted.clear();
    } finally {
      _isReading = false;
    }
  }

  Future<void> _store(String own, Map<String, Profile?> found) => _replica.change(() {
    if (_replica.device.uid != own || !_calls.account.isSignedIn) return;
    final readAtMs = wallMs();
    found.forEach(
      (uid, profile) => _replica.profiles[uid] = (profile: profile, readAtMs: readAtMs),
    );
  });

  static List<Profile> _profilesIn(Json json) => List.unmodifiable([
    for (final one in json['profiles'] as List<Object?>) Profile.fromJson(one as Json),
  ]);
}
