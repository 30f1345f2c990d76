#include "storage/sqlite/read_watcher.h"

#include <utility>

#include "base/require.h"

namespace tenure::sqlite {

// SQLite makes every call to the file through pMethods: https://sqlite.org/c3ref/file.html.
ReadWatcher::ReadWatcher(Connection& connection, OnRead on_read)
    : file_(connection.file()), on_read_(std::move(on_read)) {
  Require(file_ != nullptr && file_->pMethods != nullptr, "a database with data has an open file");
  original_ = file_->pMethods;
  methods_ = {*original_, this};
  methods_.table.xRead = Read;
  file_->pMethods = &methods_.table;
}

ReadWatcher::~ReadWatcher() {
  Require(file_->pMethods == &methods_.table, "the newest watcher of a file ends first");
  file_->pMethods = original_;
}

int ReadWatcher::Read(sqlite3_file* file, void* to, int bytes, sqlite3_int64 offset) {
  ReadWatcher& self = *reinterpret_cast<const Methods*>(file->pMethods)->watcher;
  self.on_read_(static_cast<std::uint64_t>(offset), static_cast<std::uint64_t>(bytes));
  // The original methods may be those of an older watcher, which also finds itself through them.
  file->pMethods = self.original_;
  const int code = self.original_->xRead(file, to, bytes, offset);
  file->pMethods = &self.methods_.table;
  return code;
}

}  // namespace tenure::sqlite
