// Logs in with the JDBC driver, and prints the role and the system user or else the SQLSTATE.
// Usage: PGPASSWORD=... java -cp postgresql.jar JdbcLogin.java URL USER
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;

public class JdbcLogin {
    public static void main(String[] args) {
        try (Connection c = DriverManager.getConnection(args[0], args[1], System.getenv("PGPASSWORD"))) {
            ResultSet row = c.createStatement().executeQuery("SELECT session_user, system_user");
            row.next();
            System.out.println(row.getString(1) + "|" + row.getString(2));
        } catch (SQLException e) {
            System.out.println(e.getSQLState());
        }
    }
}
