/*
 * Records what a process makes durable, so that a test can rebuild its files as a power cut at any
 * moment would leave them. Load it with LD_PRELOAD. It watches the database in $WATCHED, and
 * appends to $RECORD/journal:
 *
 *   synced INODE SIZE                  the first SIZE bytes of a file are durable
 *   meta NUMBER                        the durable content of the meta file is in $RECORD/meta-NUMBER
 *   moment CALL NAME FILE:INODE:SIZE…  the files of LevelDB just before a call
 *
 * LevelDB only appends to its files, so a hard link, $RECORD/INODE, keeps all their past states.
 */
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

static int is_watched(const char *path) {
  return strncmp(path, getenv("WATCHED"), strlen(getenv("WATCHED"))) == 0;
}

static void append(const char *name, const char *bytes, size_t size) {
  char path[PATH_MAX];
  snprintf(path, sizeof path, "%s/%s", getenv("RECORD"), name);
  int file = open(path, O_WRONLY | O_APPEND | O_CREAT, 0600);
  if (write(file, bytes, size) != (ssize_t)size) abort();
  close(file);
}

static void note_moment(const char *call, const char *target) {
  static char line[1 << 16];
  char path[PATH_MAX], kept[PATH_MAX];
  int at = sprintf(line, "moment %s %s", call, strrchr(target, '/') + 1);
  snprintf(path, sizeof path, "%s/level", getenv("WATCHED"));
  DIR *directory = opendir(path);
  if (directory == NULL) return;
  for (struct dirent *entry; (entry = readdir(directory)) != NULL;) {
    struct stat file;
    if (fstatat(dirfd(directory), entry->d_name, &file, 0) != 0 || !S_ISREG(file.st_mode)) continue;
    snprintf(kept, sizeof kept, "%s/%lu", getenv("RECORD"), file.st_ino);
    linkat(dirfd(directory), entry->d_name, AT_FDCWD, kept, 0);
    at += sprintf(line + at, " %s:%lu:%ld", entry->d_name, file.st_ino, file.st_size);
  }
  closedir(directory);
  line[at++] = '\n';
  append("journal", line, at);
}

static int record_sync(const char *call, int descriptor) {
  static char content[1 << 17];
  static int metas;
  int (*real)(int) = dlsym(RTLD_NEXT, call);
  char link[64], line[64], path[PATH_MAX] = {0};
  struct stat file;
  sprintf(link, "/proc/self/fd/%d", descriptor);
  if (readlink(link, path, sizeof path - 1) < 0 || !is_watched(path)) return real(descriptor);
  pthread_mutex_lock(&mutex);
  fstat(descriptor, &file);
  note_moment("sync", path);
  if (strcmp(strrchr(path, '/'), "/meta") == 0) {
    sprintf(line, "meta-%d", ++metas);
    append(line, content, pread(descriptor, content, sizeof content, 0));
    append("journal", line, sprintf(line, "meta %d\n", metas));
  } else append("journal", line, sprintf(line, "synced %lu %ld\n", file.st_ino, file.st_size));
  pthread_mutex_unlock(&mutex);
  return real(descriptor);
}

int fsync(int descriptor) { return record_sync("fsync", descriptor); }

int fdatasync(int descriptor) { return record_sync("fdatasync", descriptor); }

int unlink(const char *path) {
  int (*real)(const char *) = dlsym(RTLD_NEXT, "unlink");
  pthread_mutex_lock(&mutex);
  if (is_watched(path)) note_moment("unlink", path);
  int result = real(path);
  pthread_mutex_unlock(&mutex);
  return result;
}

int rename(const char *from, const char *to) {
  int (*real)(const char *, const char *) = dlsym(RTLD_NEXT, "rename");
  pthread_mutex_lock(&mutex);
  if (is_watched(to)) note_moment("rename", to);
  int result = real(from, to);
  pthread_mutex_unlock(&mutex);
  return result;
}
