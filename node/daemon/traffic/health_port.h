#pragma once
#include "node/daemon/traffic/availability.h"
#include "node/server/health_server.h"
#include "node/server/web_probe.h"

namespace syncline {

// Returns the value of the header Syncline-Node: the first eight digits of the node's id.
std::string node_tag(const Home& home);

// Opens and closes the health port, as the setting `health_port` says. It is the TCP port with the
// address and the number of this node's UDP port, so a cluster-wide setting chooses no address.
// Also checks the web server and each site's application, for that port and for `status`.
// Loop thread. The references must outlive this.
class HealthPort {
 public:
  using ByFolder = std::map<std::string, std::string>;

  HealthPort(const Home& home, Loop& loop, const Folders& folders, const Links& links,
             Availability& availability, ControlHandler& handler);

  // `pages` has the values of `health_page`. Call after Links::listen(). A port that cannot be
  // opened is tried again every two seconds.
  void apply(const HealthPortSetting& setting, const ByFolder& pages);
  // Returns for each folder why its page fails. The entry for "" says why the port is not open
  // although it should be, or why the check in `health_port` fails.
  ByFolder problems() const;

 private:
  struct Site {
    WebCheck check;
    std::string ip{};  // at which a load balancer has last asked; empty if none has
    std::string problem{};
    bool has_warned_of_status = false;
  };

  void open();
  bool is_checked(const std::string& folder) const;
  void check_sites(const std::string& ip, const std::vector<std::string>& folders,
                   std::function<void(bool)> done);
  void check_for_status();
  void ask(const std::string& folder, const std::string& ip, std::function<void(bool)> done);
  void take_result(const std::string& folder, const std::string& ip, WebResult result);
  void report(const std::string& folder, const std::string& cause);

  const Home& home_;
  Loop& loop_;
  const Folders& folders_;
  const Links& links_;
  Availability& availability_;
  ControlHandler& handler_;
  Loop::Alarm& retry_ = loop_.alarm([this] { open(); });
  Loop::Alarm& own_check_ = loop_.alarm([this] { check_for_status(); });
  WebProbe web_server_{loop_};
  HealthPortSetting setting_;
  ByFolder pages_;
  std::map<std::string, Site> sites_;  // by folder; "" has the check in `health_port`
  std::unique_ptr<HealthServer> server_;
};

}  // namespace syncline
