#include "protocol/crypto/secure_channel.h"

#include <sodium.h>

#include <algorithm>

#include "protocol/check.h"
#include "protocol/crypto/aes_gcm.h"

namespace syncline {
namespace {

constexpr std::size_t kIndexAt = 1;
constexpr std::size_t kCounterAt = 5;

std::uint64_t counter_of(BytesView datagram) {
  return u32_at(datagram, kCounterAt) | static_cast<std::uint64_t>(u32_at(datagram, kCounterAt + 4))
                                            << 32;
}

template <class T>
void put(std::uint8_t* out, T value) {
  for (std::size_t i = 0; i < sizeof value; ++i)
    out[i] = static_cast<std::uint8_t>(value >> (8 * i));
}

// Both ciphers take 12 bytes: four zeros, then the counter as it stands in the datagram.
std::array<std::uint8_t, 12> nonce_of(const std::uint8_t* datagram) {
  std::array<std::uint8_t, 12> nonce{};
  std::copy_n(datagram + kCounterAt, 8, nonce.begin() + 4);
  return nonce;
}

}  // namespace

std::uint8_t available_ciphers() {
  auto offer = static_cast<std::uint8_t>(Cipher::chacha20_poly1305);
  if (AesGcm::is_available()) offer |= static_cast<std::uint8_t>(Cipher::aes256_gcm);
  return offer;
}

ChannelSecrets::~ChannelSecrets() {
  sodium_memzero(send.bytes.data(), send.bytes.size());
  sodium_memzero(receive.bytes.data(), receive.bytes.size());
}

bool ReplayWindow::is_new(std::uint64_t counter) const {
  if (counter >= end_) return true;
  if (end_ - counter > (kWords - 1) * 64) return false;
  return (bits_[counter / 64 % kWords] >> (counter % 64) & 1) == 0;
}

void ReplayWindow::mark(std::uint64_t counter) {
  CHECK(is_new(counter));
  const std::uint64_t word = counter / 64;
  if (counter >= end_) {
    const std::uint64_t last = end_ == 0 ? 0 : (end_ - 1) / 64;
    const std::uint64_t skipped = std::min<std::uint64_t>(word - last, kWords);
    for (std::uint64_t i = 0; i < skipped; ++i) bits_[(word - i) % kWords] = 0;
    end_ = counter + 1;
  }
  bits_[word % kWords] |= std::uint64_t{1} << (counter % 64);
}

struct ChannelKeys::Ciphers {
  explicit Ciphers(const ChannelSecrets& secrets) : send(secrets.send), receive(secrets.receive) {
    if (secrets.cipher != Cipher::aes256_gcm) return;
    aes_send.emplace(send);
    aes_receive.emplace(receive);
  }
  ~Ciphers() {
    sodium_memzero(send.bytes.data(), send.bytes.size());
    sodium_memzero(receive.bytes.data(), receive.bytes.size());
  }
  Key32 send, receive;
  std::optional<AesGcm> aes_send, aes_receive;  // else ChaCha20-Poly1305
};

ChannelKeys::ChannelKeys(const ChannelSecrets& secrets, std::uint64_t now_ms)
    : ciphers_(std::make_unique<Ciphers>(secrets)),
      own_index_(secrets.own_index),
      peer_index_(secrets.peer_index),
      born_ms_(now_ms) {}

ChannelKeys::~ChannelKeys() = default;

std::size_t ChannelKeys::seal(std::span<std::uint8_t> datagram, std::size_t plain_size) {
  CHECK(datagram.size() >= plain_size + kSealBytes);
  datagram[0] = static_cast<std::uint8_t>(DatagramType::data);
  put(&datagram[kIndexAt], peer_index_);
  put(&datagram[kCounterAt], next_++);
  const auto nonce = nonce_of(datagram.data());
  std::uint8_t* text = datagram.data() + kSealHeadBytes;
  if (ciphers_->aes_send)
    ciphers_->aes_send->seal({text, plain_size}, AesGcm::Tag(text + plain_size, kSealTagBytes),
                             datagram.first(kSealHeadBytes), nonce);
  else
    crypto_aead_chacha20poly1305_ietf_encrypt(text, nullptr, text, plain_size, datagram.data(),
                                              kSealHeadBytes, nullptr, nonce.data(),
                                              ciphers_->send.bytes.data());
  return plain_size + kSealBytes;
}

std::optional<std::size_t> ChannelKeys::open(BytesView datagram, std::span<std::uint8_t> out) {
  if (datagram.size() < kSealBytes || out.size() < datagram.size() - kSealBytes)
    return std::nullopt;
  const std::uint64_t counter = counter_of(datagram);
  if (!window_.is_new(counter) || counter == UINT64_MAX) return std::nullopt;
  const auto* head = reinterpret_cast<const std::uint8_t*>(datagram.data());
  const std::uint8_t* sealed = head + kSealHeadBytes;
  const auto nonce = nonce_of(head);
  const std::size_t size = datagram.size() - kSealBytes;
  const bool opened =
      ciphers_->aes_receive
          ? ciphers_->aes_receive->open(
                {sealed, size},
                std::span<const std::uint8_t, kSealTagBytes>(sealed + size, kSealTagBytes),
                {head, kSealHeadBytes}, nonce, out.first(size))
          : crypto_aead_chacha20poly1305_ietf_decrypt(
                out.data(), nullptr, nullptr, sealed, size + kSealTagBytes, head, kSealHeadBytes,
                nonce.data(), ciphers_->receive.bytes.data()) == 0;
  if (!opened) return std::nullopt;
  window_.mark(counter);
  return size;
}

void SecureChannel::install(const ChannelSecrets& secrets, bool initiator, std::uint64_t now_ms) {
  auto keys = std::make_unique<ChannelKeys>(secrets, now_ms);
  ++changes_;
  if (!initiator) {
    next_ = std::move(keys);
    return;
  }
  previous_ = std::move(current_);
  previous_until_ms_ = now_ms + limits_.previous_for_ms;
  current_ = std::move(keys);
  next_.reset();
}

std::size_t SecureChannel::seal(std::span<std::uint8_t> datagram, std::size_t plain_size) {
  CHECK(can_send());
  return current_->seal(datagram, plain_size);
}

std::optional<SecureChannel::Opened> SecureChannel::open(BytesView datagram,
                                                         std::span<std::uint8_t> out,
                                                         std::uint64_t now_ms) {
  if (datagram.size() < kSealBytes) return std::nullopt;
  const std::uint32_t index = u32_at(datagram, kIndexAt);
  for (auto* keys : {&current_, &next_, &previous_}) {
    if (!*keys || (*keys)->own_index() != index) continue;
    const std::uint64_t end = (*keys)->received_end();
    const std::optional<std::size_t> size = (*keys)->open(datagram, out);
    if (!size) return std::nullopt;
    Opened opened{*size, keys != &previous_ && (*keys)->received_end() > end, keys == &next_};
    if (opened.confirmed) {
      previous_ = std::move(current_);
      previous_until_ms_ = now_ms + limits_.previous_for_ms;
      current_ = std::move(next_);
      ++changes_;
    }
    return opened;
  }
  return std::nullopt;
}

bool SecureChannel::wants_rekey(std::uint64_t now_ms) const {
  return current_ && (now_ms >= current_->born_ms() + limits_.rekey_after_ms ||
                      current_->sent() >= limits_.rekey_after_datagrams ||
                      current_->received_end() >= limits_.rekey_after_datagrams);
}

bool SecureChannel::expired(std::uint64_t now_ms) const {
  return current_ && (now_ms >= current_->born_ms() + limits_.expire_after_ms ||
                      current_->sent() >= limits_.expire_after_datagrams ||
                      current_->received_end() >= limits_.expire_after_datagrams);
}

void SecureChannel::tick(std::uint64_t now_ms) {
  if (!previous_ || now_ms < previous_until_ms_) return;
  previous_.reset();
  ++changes_;
}

std::vector<std::uint32_t> SecureChannel::indices() const {
  std::vector<std::uint32_t> out;
  for (const auto* keys : {&previous_, &current_, &next_})
    if (*keys) out.push_back((*keys)->own_index());
  return out;
}

}  // namespace syncline
