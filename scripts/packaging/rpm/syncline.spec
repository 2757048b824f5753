# scripts/packaging/pack fills this in, and defines the macro "tree": the finished files below /usr.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
%global _binary_payload w6.gzdio
%global _buildhost localhost

Name: syncline
Version: @VERSION@
Release: @REVISION@
Summary: Multi-master synchronisation of a web farm's upload folders
License: Apache-2.0
Group: System Environment/Daemons
Packager: The Syncline maintainers
# The examples among the documents would ask for their interpreters.
AutoReqProv: no
Requires: glibc >= @GLIBC@
# For the alert program. Red Hat's small images have the package curl-minimal.
Suggests: /usr/bin/curl

%description
Write a file on any server, and the others have it within milliseconds.
Begin with: syncline init FOLDER

%install
mkdir -p %{buildroot}
cp -a '%{tree}' %{buildroot}/usr
cd %{buildroot}
install -D -m 644 -t etc/ufw/applications.d usr/share/syncline/ufw/syncline
# The package owns its files and links, and the directories that have its name.
find usr \( -name syncline -o ! -type d \) -prune -printf '/%%p\n' >%{_builddir}/files

%files -f %{_builddir}/files
%config(noreplace) /etc/ufw/applications.d/syncline

%post
@FUNCTIONS@

after_installation systemctl

%preun
@FUNCTIONS@

# The argument counts the versions that remain. In an upgrade, the new node runs already.
if [ "$1" = 0 ]; then
  before_removal systemctl
fi

%postun
@FUNCTIONS@

# rpm knows no purge. The keys stay, so that the node goes on if it is installed again.
if [ "$1" = 0 ] && ! home_is_in_use; then
  folders=$(synced_folders)
  say_what_stays "$folders"
  if printf '%%s\n' "$folders" | grep -q "^$home/"; then
    echo "  The node's keys, settings and index, in $home. A synced folder is in there too."
  elif [ -d $home ]; then
    echo $home | as_commands | section "The node's keys, settings and index, with any history there. To delete them:"
  fi
fi
reload_units

%changelog
* @DATE@ The Syncline maintainers - @VERSION@-@REVISION@
- See /usr/share/doc/syncline/CHANGELOG.md
